/** Declares `ottla schema`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { compatibilityLevels } from "../../../core/schema/compatibility.js"
import { defineCommand } from "../define-command.js"
import { UsageError } from "../../command/errors.js"
import { connection, dryRun, named, output, parsed, registry, text, texts, toggle, yes } from "../flags.js"
import { schemaNumber } from "../units.js"

const common = { registry, commandConfig: connection.commandConfig, profile: connection.profile } as const
const printing = { ...common, output } as const
const aliases = { o: "output" } as const

const subject = named("subject", "Name of the subject, such as orders-value")
const subjects = (brief: string) => ({ kind: "array", parameter: named("subject", brief) }) as const
const optionalSubject = { kind: "tuple", parameters: [{ ...subject, optional: true }] } as const
const version = (brief: string) => parsed(schemaNumber("--version"), "number", brief)

/** Accepts any case, and `-` for `_`. */
const choice = <const T extends string>(flag: string, values: readonly T[], brief: string) =>
  parsed(
    (given): T => {
      const found = values.find((value) => value === given.toUpperCase().replaceAll("-", "_"))
      if (found === undefined) throw new UsageError(`${flag} ${given}: use one of ${values.join(", ")}`)
      return found
    },
    "name",
    `${brief}: ${values.join(", ")}`,
  )

const ofFile = {
  type: choice("--type", ["AVRO", "JSON", "PROTOBUF"], "Type of the file, unless it ends with .avsc, .json or .proto"),
  reference: texts("name=subject@version", "A schema that the file uses; @version is optional; may be repeated"),
  normalize: toggle("Ignore differences such as the order of properties"),
} as const

const subjectAndFile = {
  kind: "tuple",
  parameters: [subject, { parse: String, brief: "File with the schema; - is standard input", placeholder: "file" }],
} as const

const list = defineCommand({
  docs: {
    brief: "List all subjects, or the versions of some",
    fullDescription: "Examples:\n  ottla schema list\n  ottla schema list orders-value",
  },
  parameters: {
    flags: { ...printing, deleted: toggle("Include deleted subjects and versions") },
    aliases,
    positional: subjects("List the versions of this subject"),
  },
  loader: async () => (await import("./subjects.js")).list,
})

const get = defineCommand({
  docs: {
    brief: "Print a schema",
    fullDescription: "Examples:\n  ottla schema get orders-value > order.avsc\n  ottla schema get --id 7 -o json",
  },
  parameters: {
    flags: {
      ...printing,
      version: version("Default: the latest"),
      id: parsed(schemaNumber("--id"), "number", "The schema with this id"),
    },
    aliases,
    positional: optionalSubject,
  },
  loader: async () => (await import("./subjects.js")).get,
})

const register = defineCommand({
  docs: {
    brief: "Add a schema to a subject",
    fullDescription:
      "Nothing changes if the subject already has the schema.\nExample: ottla schema register orders-value order.avsc --reference shop.Address=address@1",
  },
  parameters: { flags: { ...printing, ...ofFile }, aliases, positional: subjectAndFile },
  loader: async () => (await import("./register.js")).register,
})

const check = defineCommand({
  docs: {
    brief: "Check whether a schema could be registered",
    fullDescription:
      "Exits with code 1 and prints the paths that break, if the schema is not compatible.\nExample: ottla schema check orders-value order.avsc",
  },
  parameters: {
    flags: { ...printing, ...ofFile, version: version("Compare only with this version") },
    aliases,
    positional: subjectAndFile,
  },
  loader: async () => (await import("./register.js")).check,
})

const side = (placeholder: string) =>
  ({ parse: String, brief: "A version, latest, or a file", placeholder, optional: true }) as const

const diff = defineCommand({
  docs: {
    brief: "Show the lines that differ between two versions, or a version and a file",
    fullDescription:
      "Examples:\n  ottla schema diff orders-value               (the last two versions)\n  ottla schema diff orders-value 1 3\n  ottla schema diff orders-value order.avsc    (the latest version and the file)",
  },
  parameters: {
    flags: { ...common, ...ofFile },
    positional: { kind: "tuple", parameters: [subject, side("old"), side("new")] },
  },
  loader: async () => (await import("./diff.js")).diff,
})

const remove = defineCommand({
  docs: {
    brief: "Delete subjects, or one of their versions",
    fullDescription:
      "Records with a deleted schema remain readable, except with --permanent.\nExample: ottla schema delete orders-value --version 2 --yes",
  },
  parameters: {
    flags: {
      ...printing,
      version: version("Delete only this version"),
      permanent: toggle("Also remove the ids; records that have them can no longer be decoded"),
      dryRun,
      yes,
    },
    aliases: { ...aliases, y: "yes" },
    positional: { ...subjects("Name of the subject"), minimum: 1 },
  },
  loader: async () => (await import("./subjects.js")).remove,
})

const types = defineCommand({
  docs: {
    brief: "Write TypeScript types for the latest versions of subjects",
    fullDescription: "Example: ottla schema types 'orders*' payments-value --logical-types --file schemas.d.ts",
  },
  parameters: {
    flags: {
      ...common,
      file: text("path", "Write to this file; default: standard output"),
      logicalTypes: toggle("For codecs with logicalTypes"),
    },
    positional: subjects("A subject, or a prefix such as 'orders*'; default: all"),
  },
  loader: async () => (await import("./types.js")).types,
})

const unset = toggle("Remove the own setting, so that the one of the registry or the default applies")

const config = defineCommand({
  docs: {
    brief: "Show or change the compatibility level of a subject or of the registry",
    fullDescription: "Example: ottla schema config orders-value --set FULL",
  },
  parameters: {
    flags: { ...printing, set: choice("--set", compatibilityLevels, "The new level"), unset },
    aliases,
    positional: optionalSubject,
  },
  loader: async () => (await import("./settings.js")).config,
})

const mode = defineCommand({
  docs: {
    brief: "Show or change the mode of a subject or of the registry",
    fullDescription: "Example: ottla schema mode --set READONLY",
  },
  parameters: {
    flags: {
      ...printing,
      set: choice("--set", ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"], "The new mode"),
      unset,
      force: toggle("Allow IMPORT although there are schemas"),
      yes,
    },
    aliases: { ...aliases, y: "yes" },
    positional: optionalSubject,
  },
  loader: async () => (await import("./settings.js")).mode,
})

export const schemaRoutes = buildRouteMap({
  routes: { list, get, register, check, diff, delete: remove, types, config, mode },
  docs: {
    brief: "Show and change the schemas of a schema registry",
    fullDescription: "Example: ottla schema register orders-value order.avsc",
  },
})
