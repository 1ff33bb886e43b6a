# A store for development, without TLS or access tokens, and an application that uses it.
name: shop
services:
  tidemark:
    image: tidemark
    pull_policy: never  # docker build -t tidemark .
    command:
      - serve
      - --dev
      - --insecure-network
      - --client-listen=0.0.0.0
      - --http-listen=0.0.0.0
      - --http-hosts=tidemark  # the name of this service
    ports: ["127.0.0.1:7410:7410", "127.0.0.1:7411:7411"]
    volumes: ["tidemark:/var/lib/tidemark"]

  # This one writes a key and exits. Put your application's image and command here.
  app:
    image: tidemark
    pull_policy: never
    entrypoint: [tidemark, write, greeting, hello]
    environment:
      TIDEMARK_URL: http://tidemark:7410  # for Python and JavaScript
      TIDEMARK_CONNECT: tidemark  # for the command line
    depends_on:
      tidemark: {condition: service_healthy}

volumes:
  tidemark:
