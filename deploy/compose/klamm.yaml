# The whole service, for development. See docs/getting-started/container.md.
#
#                     From the host           From other services
#   API and console   http://localhost:9198   http://klamm:9198
#   Cluster `dev`     localhost:20048         klamm:20048
name: klamm
services:
  klamm:
    image: klamm:latest
    pull_policy: never # `make images` builds it
    hostname: klamm # the TLS certificates contain it
    environment:
      # These defaults are public. Change them before you publish the ports beyond 127.0.0.1.
      KLAMM_DEV_ACCESS_KEY_ID: ${KLAMM_DEV_ACCESS_KEY_ID:-klamm}
      KLAMM_DEV_SECRET_ACCESS_KEY: ${KLAMM_DEV_SECRET_ACCESS_KEY:-klamm-dev-secret}
    ports:
      - 127.0.0.1:9198-9199:9198-9199
      - 127.0.0.1:20000-20191:20000-20191
    volumes:
      - data:/var/lib/klamm
    cap_drop: [ALL]
volumes:
  data:
