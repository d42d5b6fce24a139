# The broker without a window, in an image of its own. docs/install.md, "In a container", says how to run it.
FROM docker.io/library/node:26-slim AS page
WORKDIR /ui
COPY ui/package.json ui/package-lock.json ./
RUN npm ci --omit=dev --no-audit --no-fund
COPY ui ./
RUN npm run build

FROM docker.io/library/rust:1.100-bookworm AS program
WORKDIR /source
COPY . .
COPY --from=page /ui/dist ui/dist
# The build script rebuilds a UI that is older than its sources, which a cached stage can be. This stage has no npm.
RUN touch ui/dist/index.html && cargo install --locked --path crates/headless --root /installed && mkdir /data

# No shell, no package manager: the C library, certificates and time zones.
FROM gcr.io/distroless/cc-debian12:nonroot
COPY --from=program /installed/bin/onceoverd /usr/bin/onceoverd
COPY --from=program --chown=nonroot:nonroot /data /data
# Who connects comes from outside of the container, so AUTH_TOKENS has to be given.
ENV HOST=0.0.0.0 DATA_PATH=/data/onceover.db
VOLUME /data
EXPOSE 6789 6790
HEALTHCHECK CMD ["onceoverd", "health"]
ENTRYPOINT ["onceoverd"]
