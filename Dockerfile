# Builds the image from source, on x86-64 or arm64: docker build -t tidemark .
# On Linux, tools/package writes the same image without Docker.

FROM docker.io/library/debian:12 AS build
WORKDIR /source
# The compiler is installed again only if these change.
COPY tools/setup tools/toolchain.sh tools/
RUN tools/setup
COPY . .
# Bazel would start a compiler for each core. Docker's virtual machine often has too little memory for that.
RUN jobs=$(awk '/MemTotal/ { print int($2 / 3000000) + 1 }' /proc/meminfo) && \
    bazel --batch build --config=opt --jobs="$jobs" //client_cli:without_harness && \
    python3 packaging/image.py tree bazel-bin/node/node bazel-bin/client_cli/client_cli /image

# packaging/image.py reads the image's settings from this stage.
FROM scratch
COPY --from=build /image /
LABEL org.opencontainers.image.title=Tidemark org.opencontainers.image.licenses=Apache-2.0
LABEL org.opencontainers.image.version="0.10.0"
ENV PATH=/usr/bin
WORKDIR /var/lib/tidemark
VOLUME /var/lib/tidemark
USER 65532:65532
EXPOSE 7410/tcp 7411/tcp 7412/tcp
HEALTHCHECK --interval=5s --timeout=5s --start-period=120s CMD ["/usr/bin/tidemark-node", "probe"]
ENTRYPOINT ["/usr/bin/tidemark-node"]
CMD ["--help"]
