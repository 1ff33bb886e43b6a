# Builds two images from source, on x86-64 or arm64:
#   docker build -t tidemark .                         the server. On Linux, tools/package writes it without Docker
#   docker build --target tools -t tidemark-tools .    a shell with the prompt, the node, the harness and Python

# Debian 13 with GCC 16, which Debian's own releases lack.
FROM docker.io/library/gcc:16-trixie AS build
WORKDIR /source
# The libraries are installed again only if these change.
COPY tools/setup tools/toolchain.sh tools/
RUN tools/setup
COPY . .
# Bazel would start a compiler for each core. Docker's virtual machine often has too little memory for that.
RUN awk '/MemTotal/ { print "build --jobs=" int($2 / 3000000) + 1 }' /proc/meminfo >user.bazelrc && \
    bazel --batch build --config=opt //client_cli:without_harness && \
    python3 packaging/image.py tree bazel-bin/node/node bazel-bin/client_cli/client_cli /image

FROM build AS build-tools
RUN bazel --batch build --config=opt --config=install //client_cli && \
    install -D --strip bazel-bin/client_cli/client_cli /programs/bin/tidemark && \
    install --strip bazel-bin/node/node /programs/bin/tidemark-node && \
    install --strip bazel-bin/harness/harness /programs/bin/tidemark-harness && \
    install -D packaging/as_owner.sh /programs/libexec/as_owner.sh && \
    install -D -m 644 LICENSE /programs/share/doc/tidemark/LICENSE && \
    python3 packaging/notices.py /programs/share/doc/tidemark/libraries

FROM docker.io/library/debian:13 AS tools
RUN set -- libssl3t64 python3 && dpkg -s "$@" >/dev/null 2>&1 || \
    { apt-get update && apt-get install -y --no-install-recommends "$@" && rm -rf /var/lib/apt/lists/*; }
COPY --from=build-tools /programs /usr/local
# The user mounts a folder here. As the home folder, it keeps the histories of the prompt and the shell.
WORKDIR /work
ENV HOME=/work LANG=C.UTF-8 PS1='tidemark-tools$ '
ENTRYPOINT ["/usr/local/libexec/as_owner.sh"]
# Debian's settings would put the user's name into the shell's prompt, and the folder's owner has no name here.
CMD ["bash", "--norc"]

# This stage is the last one, so that it is the default. packaging/image.py reads the image's settings from it.
FROM scratch
COPY --from=build /image /
LABEL org.opencontainers.image.title=Tidemark org.opencontainers.image.licenses=Apache-2.0
LABEL org.opencontainers.image.version="0.18.0"
ENV PATH=/usr/bin
WORKDIR /var/lib/tidemark
VOLUME /var/lib/tidemark
USER 65532:65532
EXPOSE 7410/tcp 7411/tcp 7412/tcp
HEALTHCHECK --interval=5s --timeout=5s --start-period=120s CMD ["/usr/bin/tidemark-node", "probe"]
ENTRYPOINT ["/usr/bin/tidemark-node"]
CMD ["--help"]
