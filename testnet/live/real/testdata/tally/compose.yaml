# Two services share a database in a volume, and another in a directory. If one of them is left on an old copy, it lacks the other's commits.
name: tally

x-server: &server
  image: localhost/sqlite:test
  restart: always
  stop_grace_period: 1s
  volumes: ["data:/volume", "./data:/directory"]
  command:
    - /bin/busybox
    - sh
    - -c
    - |
      trap exit TERM
      /bin/busybox nc -ll -p 5001 -e /bin/sqlite3 -bail /volume/volume.db &
      /bin/busybox nc -ll -p 5005 -e /bin/sqlite3 -bail /directory/directory.db &
      wait

services:
  first:
    <<: *server
    ports: ["5011:5001", "5012:5005"]
  second:
    <<: *server
    restart: ${SECOND:-on-failure} # that makes a Job, which up deletes before it makes the next
    ports: ["5021:5001", "5022:5005"]
  mailer:
    image: localhost/sqlite:test
    profiles: [crashing]
    restart: always
    command: [/bin/busybox, "false"]

volumes:
  data: {}
