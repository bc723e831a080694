name: books

services:
  web:
    image: localhost/sqlite:test
    restart: unless-stopped
    stop_grace_period: 1s
    command: [/bin/busybox, sh, -c, "echo hello >/index.html; exec /bin/busybox httpd -f -p 80 -h /"]

  db:
    image: localhost/sqlite:test
    restart: unless-stopped
    stop_grace_period: 1s
    command: [/bin/busybox, nc, -ll, -p, "5432", -e, /bin/sqlite3, -bail, /data/ledger.db]
    ports: ["30432:5432"]
    volumes: ["data:/data"]

volumes:
  data:
    x-holon: {class: replicated, size: 32Mi}
