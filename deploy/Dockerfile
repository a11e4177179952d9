# Build in the root of the checkout: docker build -f deploy/Dockerfile -t ottla .
ARG NODE_IMAGE=node:26-slim

FROM ${NODE_IMAGE} AS build
WORKDIR /source
COPY . .
# npm keeps TypeScript, because valibot names it as an optional peer.
RUN node scripts/prepare.mjs && npm ci --omit=dev --omit=peer --ignore-scripts && rm -rf node_modules/typescript
RUN npm ci --prefix deploy/image --ignore-scripts

FROM ${NODE_IMAGE}
LABEL org.opencontainers.image.title="Ottla" org.opencontainers.image.licenses="Apache-2.0"
# The user and the paths are those of apache/kafka. Health checks that were written for it use nc and wget.
# Testcontainers for Node starts /etc/confluent/docker/run.
RUN apt-get update \
 && apt-get install -y --no-install-recommends netcat-openbsd wget \
 && rm -rf /var/lib/apt/lists/* \
 && usermod --login appuser --home /home/appuser --move-home node \
 && groupmod --new-name appuser node \
 && install -d -o 1000 -g 0 -m 775 /var/lib/kafka /var/lib/kafka/data /etc/kafka/secrets /mnt/shared/config /opt/kafka \
 && ln -s /opt/ottla/bin/kafka /opt/kafka/bin \
 && ln -s /etc/kafka /etc/confluent \
 && ln -s /opt/ottla/dist/ottla.js /usr/local/bin/ottla
COPY --from=build /source/node_modules /opt/ottla/node_modules
COPY --from=build /source/deploy/image/node_modules /opt/node_modules
COPY --from=build /source/dist /opt/ottla/dist
COPY package.json LICENSE /opt/ottla/
COPY bin /opt/ottla/bin
COPY deploy/image/run.sh /etc/kafka/docker/run
RUN chmod 755 /opt/ottla/dist/ottla.js /opt/ottla/bin/kafka/*.sh /etc/kafka/docker/run
USER 1000:1000
VOLUME /var/lib/kafka/data
EXPOSE 9092
ENTRYPOINT []
CMD ["/etc/kafka/docker/run"]
