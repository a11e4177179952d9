/** Routes for configs, modes, contexts, and facts about the registry. */
import * as v from "valibot"
import { compatibilityLevels } from "../../core/schema/compatibility.js"
import { type Call, on, type RegistryRoute, type RegistryServices } from "./call.js"
import { checkRules } from "./contracts.js"
import { deleteContext } from "./deletion.js"
import { errors } from "./errors.js"
import { configFields, modes } from "./records.js"
import {
  changeConfig,
  changeMode,
  configInScope,
  deleteConfig,
  deleteMode,
  modeInScope,
  ownConfig,
  ownMode,
} from "./settings.js"
import type { Change, RegistryState } from "./state.js"
import { contextNamed, inContext, isValidSubject } from "./subjects.js"
import { auditedChange } from "./audited-change.js"

const configRequest = v.object({ compatibility: v.nullish(v.string()), ...configFields })
const modeRequest = v.object({ mode: v.nullish(v.string()) })

/** The route for the context, and that for a subject. */
const inEachScope = (name: string, handle: RegistryRoute["handle"]): RegistryRoute[] => [
  on(name, handle),
  on(`${name}/{subject}`, handle),
]

async function read<T>(
  call: Call,
  { store, rights }: RegistryServices,
  find: (state: RegistryState, scope: string) => T | undefined,
  missing: (scope: string) => Error,
): Promise<T> {
  const { scope } = call
  await rights.needForSettings("describe", scope)
  return store.read((state) => {
    const found = find(state, scope)
    if (found === undefined) throw missing(scope)
    return found
  })
}

async function change<T>(
  { scope }: Call,
  { store, rights, audit }: RegistryServices,
  decide: (state: RegistryState, scope: string) => Change<T>,
): Promise<T> {
  if (!isValidSubject(scope, true)) throw errors.invalidSubject(scope)
  await rights.needForSettings("alterConfigs", scope)
  return auditedChange({ store, audit }, (state) => decide(state, scope))
}

export const settingsRoutes: readonly RegistryRoute[] = [
  ...inEachScope("GET /config", (call, services) =>
    read(call, services, call.flag("defaultToGlobal") ? configInScope : ownConfig, errors.noConfig),
  ),
  ...inEachScope("PUT /config", async (call, services) => {
    const { compatibility, ...fields } = call.body(configRequest)
    const level = compatibility && compatibilityLevels.find((each) => each === compatibility.toUpperCase())
    if (typeof compatibility === "string" && !level) throw errors.invalidLevel()
    checkRules(fields.defaultRuleSet)
    checkRules(fields.overrideRuleSet)
    const given = level === undefined ? fields : { ...fields, compatibilityLevel: level }
    const { compatibilityLevel, ...rest } = await change(call, services, (state, scope) =>
      changeConfig(state, scope, given),
    )
    return { ...rest, compatibility: compatibilityLevel }
  }),
  ...inEachScope("DELETE /config", (call, services) => change(call, services, deleteConfig)),
  ...inEachScope("GET /mode", async (call, services) => ({
    mode: await read(call, services, call.flag("defaultToGlobal") ? modeInScope : ownMode, errors.noMode),
  })),
  ...inEachScope("PUT /mode", async (call, services) => {
    const given = call.body(modeRequest).mode?.toUpperCase()
    const mode = modes.find((each) => each === given)
    if (mode === undefined) throw errors.invalidMode()
    if (mode === "IMPORT") await services.rights.needForCluster()
    return { mode: await change(call, services, (state, scope) => changeMode(state, scope, mode, call.flag("force"))) }
  }),
  ...inEachScope("DELETE /mode", async (call, services) => ({
    mode: await change(call, services, (state, scope) => deleteMode(state, scope, call.flag("recursive"))),
  })),
  on("GET /contexts", async (call, { store }) => {
    const prefix = call.query.get("contextPrefix") ?? ""
    return call.page(await store.read(({ allContexts }) => allContexts.filter((each) => each.startsWith(prefix))))
  }),
  on("DELETE /contexts/{name}", async (call, { store, rights, audit }) => {
    const context = contextNamed(call.params.name!)
    await rights.needForSettings("alterConfigs", inContext(context))
    return auditedChange({ store, audit }, (state) => deleteContext(state, context))
  }),
  on("GET /", () => ({})),
  on("POST /", () => ({})),
  on("GET /v1/metadata/id", async (_, { store }) => {
    const { clusterId } = await store.lookup.metadata([])
    return {
      scope: { path: [], clusters: { "kafka-cluster": clusterId, "schema-registry-cluster": "schema-registry" } },
    }
  }),
  on("GET /v1/metadata/version", (_, { version }) => ({ version, commitId: "ottla" })),
  // There are no associations, so clients use the subjects that are named after their topics.
  on("GET /associations/subjects/{name}", () => []),
  on("GET /associations/resources/{name}", () => []),
  on("GET /associations/resources/{namespace}/{name}", () => []),
]
