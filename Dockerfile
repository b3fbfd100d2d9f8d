# An image with the command line of Quorate, made from a checkout:
#
#   docker build -t quorate .
#   docker run --name quorate -v quorate:/data -p 127.0.0.1:9001:9001 quorate \
#     start --dir /data --address 127.0.0.1:9001 --bind 0.0.0.0:9001 --insecure
#
# With --insecure, whoever reaches the port can read and write all data, including other containers of the same network.
# Pass --cert and --key instead to admit only those who have the certificate.
#
# An application that contains its node needs no image of ours: it installs the package as any other.
FROM node:26-slim AS build
WORKDIR /quorate
COPY . .
RUN npm ci --ignore-scripts \
 && npm pack \
 && npm install --global --omit=dev --prefix /installed ./quorate-*.tgz

FROM node:26-slim
COPY --from=build /installed /usr/local
# The user "node" comes with the image.
RUN mkdir /data /backups && chown node:node /data /backups
USER node
# Makes glibc return freed memory (docs/operate/capacity.md).
ENV MALLOC_ARENA_MAX=2 MALLOC_MMAP_THRESHOLD_=131072
VOLUME /data
EXPOSE 9001
# Process 1 is the node itself, without a shell or npm around it: SIGTERM reaches it, and it hands its leadership over.
ENTRYPOINT ["quorate"]
# Without a command, the node refuses to start, and names the choice between certificates and --insecure.
CMD ["start", "--dir", "/data", "--address", "127.0.0.1:9001", "--bind", "0.0.0.0:9001"]
