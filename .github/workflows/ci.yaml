name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
defaults:
  run:
    shell: bash

jobs:
  tests:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        # Tests build the released commits.
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: actions/setup-node@v5
        with: { node-version: "26" }
      - run: npm run check -- static
      - run: npm test
      - run: npm test -- --slow --process --browser
      - run: npm audit --omit=dev --audit-level=high

  platforms:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/setup-node@v5
        with: { node-version: "26" }
      - run: node compat/platforms/smoke.mjs
      - name: Start the checkout, and write and read a record
        run: |
          npm start > broker.log 2>&1 &
          trap 'cat broker.log' EXIT
          curl --fail --retry 60 --retry-delay 1 --retry-all-errors http://127.0.0.1:8082/readyz
          node dist/ottla.js topic create greetings
          echo hello | node dist/ottla.js produce greetings
          node dist/ottla.js cat greetings | grep hello

  image:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { file: single, service: ottla, port: 9092 }
          - { file: cluster, service: ottla-1, port: 29092 }
    runs-on: ubuntu-latest
    timeout-minutes: 20
    env:
      COMPOSE_FILE: deploy/compose/${{ matrix.file }}.yaml
      SERVICE: ${{ matrix.service }}
      OTTLA_BOOTSTRAP: localhost:${{ matrix.port }}
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/setup-node@v5
        with: { node-version: "26" }
      - run: docker compose up --build --wait
      - name: Write a record inside the container
        run: |
          test "$(docker compose exec -T "$SERVICE" id -u)" = 1000
          docker compose exec -T "$SERVICE" /opt/kafka/bin/kafka-topics.sh --bootstrap-server "$SERVICE:19092" --create --topic greetings
          echo hello | docker compose exec -T "$SERVICE" ottla produce greetings
      - name: Read it from new containers, through the published port
        run: |
          docker compose down
          docker compose up --wait
          npm run build
          node dist/ottla.js cat greetings | grep hello
      - if: failure()
        run: docker compose logs
