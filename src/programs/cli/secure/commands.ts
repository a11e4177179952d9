/** Declares `ottla security`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import { wholeNumber } from "../units.js"

const days = {
  kind: "parsed",
  parse: wholeNumber("--days", 1, 3650),
  brief: "Days until a new certificate expires",
  // The longest validity that Apple's systems accept from a private authority, as for the console in a browser.
  default: "825",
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
      "Creates a certificate authority (CA), a folder for each node, and an admin user, and prints how to start and connect. A node with one broker uses four ports from 9092 on, or from the given port on. A further node on the same host starts 100 ports higher.\nExample: ottla security init --hosts kafka1,kafka2,kafka3 --out ottla-cluster",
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
  docs: {
    brief: "Create the folder of a further node",
    fullDescription:
      "The node gets the settings on which the files of the other nodes in --dir agree.\nExamples:\n  ottla security add-node kafka4\n  ottla security add-node kafka4 --controller",
  },
  parameters: {
    flags: { ...flags, controller: { kind: "boolean", brief: "The node is also a controller", default: false } },
    positional: one("host", "Name or IP address, with an optional port"),
  },
  loader: async () => (await import("./secure.js")).addNode,
})

const ofNode = {
  flags: { dir: flags.dir },
  positional: {
    kind: "tuple",
    parameters: [{ parse: wholeNumber("the node id", 0, 2 ** 31 - 1), brief: "Id of the node", placeholder: "id" }],
  },
} as const

const makeController = defineCommand({
  docs: {
    brief: "Change the settings of a broker so that it is a controller too",
    fullDescription: "The node becomes a voter when you restart it.\nExample: ottla security make-controller 4",
  },
  parameters: ofNode,
  loader: async () => (await import("./secure.js")).makeController,
})

const removeNode = defineCommand({
  docs: {
    brief: "Remove a node from the list of nodes and from the settings of the others",
    fullDescription:
      "The last step after `ottla cluster remove-node`. It does not delete the folder of the node.\nExample: ottla security remove-node 3",
  },
  parameters: ofNode,
  loader: async () => (await import("./secure.js")).removeNode,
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
  routes: { init, renew, addNode, makeController, removeNode, addClient },
  docs: {
    brief: "Create a secured cluster, change its nodes and renew its certificates",
    fullDescription: "Example: ottla security init --hosts kafka1,kafka2,kafka3",
  },
})
