/** Declares `ottla security`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import { wholeNumber } from "../units.js"

const days = {
  kind: "parsed",
  parse: wholeNumber("--days", 1, 3650),
  brief: "Days until a new certificate expires",
  default: "365",
  placeholder: "count",
} as const

const folder = (brief: string) =>
  ({ kind: "parsed", parse: String, brief, default: "ottla-cluster", placeholder: "directory" }) as const

const flags = { dir: folder("The folder that `ottla security init` has created"), days } as const

const one = (placeholder: string, brief: string) =>
  ({ kind: "tuple", parameters: [{ parse: String, brief, placeholder }] }) as const

const init = defineCommand({
  docs: {
    brief: "Create the certificates and settings of a secured cluster",
    fullDescription:
      "Creates a certificate authority (CA), a folder for each node, and an admin user, and prints how to start and connect. A node uses four ports from 9092 on, or from the given port on. A further node on the same host starts 100 ports higher.\nExample: ottla security init --hosts kafka1,kafka2,kafka3 --out ottla-cluster",
  },
  parameters: {
    flags: {
      hosts: {
        kind: "parsed",
        parse: String,
        brief: "Name or IP address of each node, with an optional port, separated by commas",
        default: "127.0.0.1",
        placeholder: "host,...",
      },
      out: folder("A new or empty folder"),
      days,
    },
  },
  loader: async () => (await import("./secure.js")).init,
})

const renew = defineCommand({
  docs: {
    brief: "Replace the keys and certificates of all nodes",
    fullDescription:
      "A running node uses its new file node.pem within two seconds. Connections stay open.\nExample: ottla security renew --dir ottla-cluster",
  },
  parameters: { flags },
  loader: async () => (await import("./secure.js")).renew,
})

const addNode = defineCommand({
  docs: { brief: "Create the folder of a further broker", fullDescription: "Example: ottla security add-node kafka4" },
  parameters: { flags, positional: one("host", "Name or IP address, with an optional port") },
  loader: async () => (await import("./secure.js")).addNode,
})

const addClient = defineCommand({
  docs: {
    brief: "Create a certificate and settings for a client",
    fullDescription:
      "The client has the principal User:CN=name and needs ACLs.\nExample: ottla security add-client billing",
  },
  parameters: { flags, positional: one("name", "Name of the client") },
  loader: async () => (await import("./secure.js")).addClient,
})

export const securityRoutes = buildRouteMap({
  routes: { init, renew, addNode, addClient },
  docs: {
    brief: "Create a secured cluster and renew its certificates",
    fullDescription: "Example: ottla security init --hosts kafka1,kafka2,kafka3",
  },
})
