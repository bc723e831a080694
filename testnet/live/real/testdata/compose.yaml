name: blog

services:
  proxy:
    image: localhost/debian/nginx:12
    restart: unless-stopped
    ports: ["80:80", "443:443"]
    volumes:
      - ./nginx.conf:/etc/nginx/nginx.conf:ro
      - ./tls:/etc/nginx/tls:ro
    networks: [front]
    depends_on: [wordpress]

  wordpress:
    image: localhost/debian/wordpress:12
    restart: unless-stopped
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_NAME: blog
      WORDPRESS_DB_USER: blog
      WORDPRESS_DB_PASSWORD: example
    networks: [front, back]
    depends_on:
      db: {condition: service_healthy}

  db:
    image: localhost/debian/mariadb:12
    restart: unless-stopped
    environment:
      MARIADB_DATABASE: blog
      MARIADB_USER: blog
      MARIADB_PASSWORD: example
    volumes: ["db:/var/lib/mysql"]
    networks: [back]
    healthcheck:
      test: [CMD, mariadb-admin, ping, --host=127.0.0.1, --user=blog, --password=example]
      interval: 3s
      timeout: 10s
      retries: 100

  dns:
    image: localhost/debian/dnsmasq:12
    restart: unless-stopped
    ports: ["53:53/udp", "53:53/tcp"]
    volumes: ["./dnsmasq.conf:/etc/dnsmasq.d/lan.conf:ro"]
    cap_add: [NET_ADMIN]

networks:
  front:
  back: {internal: true}

volumes:
  db:
