services:
  proxy:
    image: localhost/debian/nginx:12
    restart: unless-stopped
    ports: ["80:80"]
    volumes:
      - ./nginx.conf:/etc/nginx/nginx.conf:ro
    depends_on: [wordpress]

  wordpress:
    image: localhost/debian/wordpress:12
    restart: unless-stopped
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_NAME: journal
      WORDPRESS_DB_USER: journal
      WORDPRESS_DB_PASSWORD: ${PASSWORD:?}
    volumes:
      - ./html:/var/www/html
    depends_on: [db]

  db:
    image: localhost/debian/mariadb:12
    restart: unless-stopped
    environment:
      MARIADB_DATABASE: journal
      MARIADB_USER: journal
      MARIADB_PASSWORD: ${PASSWORD:?}
    volumes:
      - ${DATABASE:?}:/var/lib/mysql
