/** Answers the calls that read subjects and schemas. */
import * as v from "valibot"
import { allows } from "../../../../client/admin/diagnosis/inquirer.js"
import { breaksOf, comparedIn } from "../../../../client/schema/breaks.js"
import { SchemaOptionError, SchemaRegistryError } from "../../../../client/schema-errors.js"
import { inContextOf } from "../../../../client/schema/references.js"
import type { RegistryClient, SchemaText } from "../../../../client/schema/registry-client.js"
import { requestEach } from "../../../../client/schema/request-each.js"
import { schemaLines } from "../../../../core/schema/schema-lines.js"
import { type OperationName, subjectResource } from "../../../../core/security/acl.js"
import type { Handlers, UserClients } from "../../handler.js"
import { type SchemaCalls, type SchemaContent, summariesMax } from "../../shared/schemas.js"
import { clusterAllows, topicOperations } from "../brokers.js"
import { name, newSchema, schemaNumber, subject } from "./inputs.js"

/** Each referring schema needs a request. */
const referrersMax = 100

/** For `catch`, where the result is only a part of a page. A registry that is not available remains an error. */
function unlessRefused(error: unknown): undefined {
  if (error instanceof SchemaOptionError || (error instanceof SchemaRegistryError && !error.retriable)) return undefined
  throw error
}

function unlessMissing(error: unknown): undefined {
  if (error instanceof SchemaRegistryError && error.isNotFound) return undefined
  throw error
}

/** `referrer` gives references their context. */
const contentOf = (found: SchemaText, referrer: string): SchemaContent => ({
  type: found.schemaType,
  text: schemaLines(found).join("\n"),
  references: found.references.map((each) => ({ ...each, subject: inContextOf(referrer, each.subject) })),
})

const levelOf = async (registry: RegistryClient, of?: string) =>
  (await registry.config(of).catch(unlessRefused))?.compatibilityLevel ?? null

async function settingsOf(registry: RegistryClient, of?: string) {
  const [own, mode = null] = await Promise.all([levelOf(registry, of), registry.mode(of).catch(unlessRefused)])
  return { compatibility: own ?? (of === undefined ? null : await levelOf(registry)), mode }
}

/** Another registry does not tell its rights, so it decides when it gets a change. */
const hasAcls = ({ hasSecurity, isRegistryOwn }: UserClients): boolean => hasSecurity && isRegistryOwn
const isWritable = (mode: string | null): boolean => !mode?.startsWith("READONLY")

type Reads = `schemas.${"list" | "summaries" | "subject" | "version" | "byId" | "referrers" | "check"}`

export const readHandlers: Handlers<Pick<SchemaCalls, Reads>> = {
  "schemas.list": {
    kind: "read",
    input: v.strictObject({}),
    async run(clients) {
      const [subjects, settings, may] = await Promise.all([
        clients.registry.subjects(),
        settingsOf(clients.registry),
        !hasAcls(clients) || clusterAllows(clients, "alterConfigs"),
      ])
      return { subjects, ...settings, mayConfigure: may && isWritable(settings.mode) }
    },
  },
  "schemas.summaries": {
    kind: "read",
    input: v.strictObject({ subjects: v.pipe(v.array(name), v.maxLength(summariesMax)) }),
    async run({ registry }, { subjects }) {
      const inherited = await levelOf(registry)
      return requestEach(subjects, async (each) => {
        const [latest, own] = await Promise.all([registry.version(each).catch(unlessRefused), levelOf(registry, each)])
        const { schemaType: type = null, version = null, id = null } = latest ?? {}
        return { subject: each, type, version, id, compatibility: own ?? inherited }
      })
    },
  },
  "schemas.subject": {
    kind: "read",
    input: v.strictObject({ subject }),
    async run(clients, input) {
      const [versions = [], settings, operations] = await Promise.all([
        clients.registry.versions(input.subject).catch(unlessMissing),
        settingsOf(clients.registry, input.subject),
        hasAcls(clients) ? topicOperations(clients, subjectResource(input.subject)) : undefined,
      ])
      const may = (operation: OperationName): boolean =>
        isWritable(settings.mode) && (operations === undefined || allows(operations, operation))
      return {
        versions: versions.sort((a, b) => a - b),
        ...settings,
        mayConfigure: may("alterConfigs"),
        mayRegister: may("write"),
        mayDelete: may("delete"),
      }
    },
  },
  "schemas.version": {
    kind: "read",
    input: v.strictObject({ subject, version: schemaNumber }),
    async run({ registry }, input) {
      const found = await registry.version(input.subject, input.version)
      return { ...contentOf(found, input.subject), version: found.version, id: found.id }
    },
  },
  "schemas.byId": {
    kind: "read",
    input: v.strictObject({ id: schemaNumber, context: name }),
    async run({ registry }, { id, context }) {
      const [found, versions = []] = await Promise.all([
        registry.byId(id, context).catch(unlessMissing),
        registry.versionsWithId(id, context).catch(unlessRefused),
      ])
      return found === undefined ? null : { ...contentOf(found, context), versions }
    },
  },
  "schemas.referrers": {
    kind: "read",
    input: v.strictObject({ subject, version: schemaNumber }),
    async run({ registry }, input) {
      const ids = (await registry.referencedBy(input.subject, input.version).catch(unlessRefused)) ?? []
      const found = await requestEach(ids.slice(0, referrersMax), (id) =>
        registry.versionsWithId(id, input.subject).catch(unlessRefused),
      )
      return { versions: found.flatMap((each) => each ?? []), more: ids.length - found.filter(Boolean).length }
    },
  },
  "schemas.check": {
    kind: "read",
    input: newSchema,
    async run({ registry }, { type: schemaType, text: schema, references, ...input }) {
      const { isCompatible, messages } = await registry.compatibility(input.subject, { schemaType, schema, references })
      const { version = null, level = null } = comparedIn(messages)
      const breaks = isCompatible ? [] : breaksOf(messages).map(({ path, description }) => ({ path, description }))
      return { isCompatible, version, level, breaks }
    },
  },
}
