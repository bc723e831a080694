# SHOP and CLASS are values from the hub, and PASSWORD is each site's own.
name: till

services:
  db:
    image: localhost/debian/postgres:12
    restart: unless-stopped
    environment:
      PGDATA: /data/pgdata
      PASSWORD: ${PASSWORD:?}
    command:
    - bash
    - -ec
    - |
      as="setpriv --reuid 33 --regid 33 --clear-groups"
      if [ ! -e /data/made ]; then
        rm -rf /data/pgdata; install -d -o 33 -g 33 /data/pgdata
        $$as bash -c 'initdb --auth=password --no-sync --pwfile=<(printenv PASSWORD)'
        echo 'host all all all password' >>/data/pgdata/pg_hba.conf
        sync -f /data; touch /data/made; sync -f /data
      fi
      exec $$as postgres -c listen_addresses='*' -c unix_socket_directories=/tmp -c "till.says=${SHOP:?} sells apples"
    ports: ["30432:5432"]
    volumes: ["data:/data"]

volumes:
  data:
    x-holon: {class: "${CLASS:?}"}
