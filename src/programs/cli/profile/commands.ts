/** Declares `ottla profile`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import { connection, output, text, toggle } from "../flags.js"

const name = { brief: "Name of the profile", parse: String, placeholder: "name" } as const

const set = defineCommand({
  docs: {
    brief: "Create or change a profile",
    fullDescription:
      "Copies the properties to a file in ~/.config/ottla/profiles that only you can read. Other commands use it with --profile or OTTLA_PROFILE.\nExample: ottla profile set production -b kafka:9093 --command-config admin.properties",
  },
  parameters: {
    flags: {
      bootstrapServer: text("host:port", "Addresses of brokers, separated by commas"),
      registry: text("url", "Address of the schema registry"),
      commandConfig: connection.commandConfig,
    },
    aliases: { b: "bootstrapServer" },
    positional: { kind: "tuple", parameters: [name] },
  },
  loader: async () => (await import("./profile.js")).set,
})

const list = defineCommand({
  docs: { brief: "List the profiles", fullDescription: "Example: ottla profile list" },
  parameters: { flags: { output }, aliases: { o: "output" } },
  loader: async () => (await import("./profile.js")).list,
})

const use = defineCommand({
  docs: {
    brief: "Choose the default profile",
    fullDescription:
      "Commands use the default profile unless they get the address of another cluster.\nExample: ottla profile use production",
  },
  parameters: {
    flags: { none: toggle("Use no profile by default") },
    positional: { kind: "tuple", parameters: [{ ...name, optional: true }] },
  },
  loader: async () => (await import("./profile.js")).use,
})

const remove = defineCommand({
  docs: { brief: "Delete a profile", fullDescription: "Example: ottla profile delete production" },
  parameters: { positional: { kind: "tuple", parameters: [name] } },
  loader: async () => (await import("./profile.js")).remove,
})

export const profileRoutes = buildRouteMap({
  routes: { set, list, use, delete: remove },
  docs: {
    brief: "Save the addresses and credentials of clusters",
    fullDescription: "Example: ottla profile set production --command-config admin.properties",
  },
})
