/** Declares the broker settings of the HTTP API, the console and the schema registry. */
import { restart } from "../config-entry.js"

export const httpSettings = [
  restart("ottla.console.enable", "boolean", "true", {
    text: "Serves the web console on the listeners of the HTTP API.",
  }),
  restart("ottla.console.password", "password", null, {
    text: "Password for a cluster without SASL. It guards the console, the HTTP API, the schema registry and `/metrics` on their port, also on this machine.",
  }),
  restart("ottla.console.read.only", "boolean", "false", {
    text: "The console refuses all changes. So do the HTTP API and the schema registry for callers with `ottla.console.password`.",
  }),
  restart("ottla.http.allowed.hosts", "list", "", {
    text: "Host names of the HTTP API besides `localhost`, such as those that a proxy forwards: `kafka.example.com` or `*.example.com`.",
  }),
  restart("ottla.http.allowed.origins", "list", "", {
    text: "Origins of web pages that may use the HTTP API: `https://app.example.com` or `https://*.example.com`.",
  }),
  restart("ottla.http.body.bytes.max", "int", "4194304", {
    text: "Largest body of an HTTP request.",
    valid: "[1024,...]",
  }),
  restart("ottla.http.connections.max", "int", "-1", {
    text: "Largest number of connections of the HTTP API; probes work above it. -1: it follows the limits of the process, up to 2,000 for each listener.",
    valid: "[-1,...]",
  }),
  restart("ottla.http.listeners", "list", "http://127.0.0.1:8082", {
    text: "Addresses of the HTTP API, as `http://host:port` or `https://host:port`, separated by commas; empty disables it.",
  }),
  restart("ottla.monitoring.listeners", "list", "", {
    text: "Addresses such as `http://0.0.0.0:9404` that serve only `/healthz`, `/readyz` and `/metrics`, without a login. Metrics contain the names of topics, groups and users.",
  }),
  restart("ottla.query.count.max", "int", "20", {
    text: "Largest number of SQL queries that keep running. Each has a process. 0: this node runs none.",
    valid: "[0,...]",
  }),
  restart("ottla.query.memory.bytes", "long", "536870912", {
    text: "Limit for the state of one SQL query, and again for its heap.",
    valid: "[1048576,...]",
  }),
  restart("ottla.query.secret", "password", null, {
    text: "Signs the stored SQL queries; at least 16 characters, the same on all nodes. A node with security runs no queries without it.",
  }),
  restart("ottla.query.state.dir", "string", null, {
    text: "Folder for the state of SQL queries, outside the log directories. Default: a temporary folder.",
  }),
  restart("ottla.query.tables.bytes", "long", "536870912", {
    text: "Memory for the tables that pull queries read. A table that does not fit is read from its topic.",
    valid: "[0,...]",
  }),
  restart("ottla.registry.topic", "string", "_schemas", {
    text: "Topic in which the schema registry stores its schemas.",
  }),
] as const
