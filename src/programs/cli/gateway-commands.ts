/** Declares `ottla gateway`, `registry`, `query-service` and `console`. `--help` loads this file: keep it small. */
import { buildCommand } from "@stricli/core"
import { connection, text, texts, toggle } from "./flags.js"
import type { ConsoleFlags, GatewayStartOptions } from "../server/gateway-start.js"
import type { QueryServiceFlags } from "../server/query-service/service-options.js"
import { parseSize, wholeNumber } from "./units.js"

const serverFlags = (what: string, address: string, commandConfig: string) =>
  ({
    bootstrapServer: connection.bootstrapServer,
    commandConfig: text("file", `Client properties of a cluster with TLS or SASL; ${commandConfig}`),
    sharedLogin: toggle("Serve requests without credentials with the login or certificate of --command-config"),
    tlsCert: text("file", "Serve HTTPS with this certificate: PEM or PKCS12 (password: OTTLA_TLS_PASSWORD)"),
    tlsKey: text("file", "The private key in PEM format, if it has its own file"),
    allowedHosts: texts("names", "Host names that a proxy forwards, separated by commas, such as kafka.example.com"),
    allowedOrigins: texts(
      "origins",
      "Origins of pages that may use the API, separated by commas, such as https://app.example.com",
    ),
    listen: { kind: "parsed", parse: String, brief: `Address of ${what}`, default: address, placeholder: "host:port" },
    insecure: {
      kind: "boolean",
      brief: "Allow an address that other machines can reach, without TLS or without authentication",
      default: false,
    },
    log: { kind: "enum", values: ["text", "json"], brief: "Format of the log on standard error", default: "text" },
  }) as const

export const gatewayCommand = buildCommand({
  docs: {
    brief: "Serve the HTTP API for any Kafka cluster",
    fullDescription:
      "Serves the HTTP API for the cluster at --bootstrap-server. A broker of Ottla also serves it itself (ottla.http.listeners).\nExample: ottla gateway --bootstrap-server kafka:9092 --listen 127.0.0.1:8082",
  },
  parameters: {
    flags: serverFlags("the HTTP API", "127.0.0.1:8082", "callers log in with their own credentials"),
    aliases: { b: "bootstrapServer" },
  },
  loader: async () => {
    const { startGateway } = await import("../server/gateway-start.js")
    return (flags: GatewayStartOptions) => startGateway(flags, { kind: "gateway" })
  },
})

export const registryCommand = buildCommand({
  docs: {
    brief: "Serve a schema registry for any Kafka cluster",
    fullDescription:
      "Serves a schema registry with Confluent's API for the cluster at --bootstrap-server. A broker of Ottla also serves it on its HTTP port.\nExample: ottla registry --bootstrap-server kafka:9092 --listen 127.0.0.1:8081",
  },
  parameters: {
    flags: {
      ...serverFlags("the registry", "127.0.0.1:8081", "its login uses the topic, and callers have their own"),
      topic: { kind: "parsed", parse: String, brief: "Topic of the schemas", default: "_schemas", placeholder: "name" },
    },
    aliases: { b: "bootstrapServer" },
  },
  loader: async () => {
    const { startGateway } = await import("../server/gateway-start.js")
    return (flags: GatewayStartOptions & { readonly topic: string }) =>
      startGateway(flags, { kind: "registry", topic: flags.topic })
  },
})

const memory = (brief: string) =>
  ({ kind: "parsed", parse: parseSize, brief, default: "512MiB", placeholder: "size" }) as const

export const queryServiceCommand = buildCommand({
  docs: {
    brief: "Keep SQL queries running, for any Kafka cluster",
    fullDescription:
      "Serves the HTTP API, keeps each CREATE ... AS SELECT running, and answers pull queries from memory. Several instances share the work. With security, they need the same OTTLA_QUERY_SECRET. A broker of Ottla also has this service.\nExample: ottla query-service --bootstrap-server kafka:9092 --state-dir queries",
  },
  parameters: {
    flags: {
      ...serverFlags("the HTTP API", "127.0.0.1:8088", "its login runs the queries, and callers have their own"),
      stateDir: text("folder", "Folder of this instance for the state of queries; default: a temporary one"),
      state: {
        kind: "enum",
        values: ["memory", "disk"],
        brief: "Where state is kept; disk needs the package lmdb",
        default: "memory",
      },
      maxQueries: {
        kind: "parsed",
        parse: wholeNumber("--max-queries", 1, 1000),
        brief: "Largest number of queries",
        default: "20",
        placeholder: "n",
      },
      queryMemory: memory("Limit for the state of one query, and again for its heap"),
      tableMemory: memory("Memory for the tables that pull queries read"),
      deadLetterTopic: text("topic", "Gets the records that a query cannot process; default: the query stops"),
    },
    aliases: { b: "bootstrapServer" },
  },
  loader: async () => {
    const { startGateway } = await import("../server/gateway-start.js")
    return (flags: QueryServiceFlags) => startGateway(flags, { kind: "queries", flags })
  },
})

export const consoleCommand = buildCommand({
  docs: {
    brief: "Serve the web console for any Kafka cluster",
    fullDescription:
      "Serves the web console for the cluster at --bootstrap-server. A broker of Ottla also serves it on its HTTP port.\nUsers on other machines log in with their Kafka credentials, or with the password in OTTLA_CONSOLE_PASSWORD.\nExample: ottla console --bootstrap-server kafka:9092",
  },
  parameters: {
    flags: {
      ...serverFlags("the console", "127.0.0.1:8080", "users log in with their own credentials"),
      readOnly: toggle("Refuse all changes"),
      registry: text("url", "Address of a schema registry; default: the console reads the topic _schemas itself"),
    },
    aliases: { b: "bootstrapServer" },
  },
  loader: async () => {
    const { startGateway } = await import("../server/gateway-start.js")
    return (flags: GatewayStartOptions & ConsoleFlags) => startGateway(flags, { kind: "console", ...flags })
  },
})
