# A page on port 8080 that shows what a second service keeps in a volume:
#
#     holon apply -f examples/compose.yaml
#     curl http://localhost:8080/          # or the address in 'holon compose -p hello ps'
#     holon compose -p hello down -v
name: hello

services:
  web:
    image: busybox
    init: true
    command: sh -c 'mkdir -p /www && wget -O /www/index.html http://store:9000/greeting && exec httpd -f -v -p 80 -h /www'
    ports: ["8080:80"]
    depends_on:
      store: {condition: service_healthy}

  store:
    image: busybox
    init: true
    command: httpd -f -v -p 9000 -h /data
    volumes: ["data:/data:ro"]
    healthcheck:
      test: wget -q -O /dev/null http://127.0.0.1:9000/greeting
      interval: 2s
    depends_on:
      setup: {condition: service_completed_successfully}

  setup:
    image: busybox
    command: sh -c 'echo "$$GREETING" >> /data/greeting'
    environment:
      GREETING: ${GREETING:-Hello from Compose}
    volumes: ["data:/data"]

volumes:
  data:
