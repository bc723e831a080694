<?php
require '/etc/wordpress/config-default.php';
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
