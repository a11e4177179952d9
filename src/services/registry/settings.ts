/**
 * Finds and changes the config and the mode of a scope: a subject, a context (`:.ctx:`, or "" for the default one) or
 * all contexts.
 */
import type { CompatibilityLevel } from "../../core/schema/compatibility.js"
import { withoutEmpty } from "./contracts.js"
import { errors } from "./errors.js"
import { type Config, type Mode, records } from "./records.js"
import { refuseIfReferenced, removalOf } from "./removal.js"
import type { Change, RegistryState } from "./state.js"
import { contextOf, globalScope, inContext, isInScope, splitSubject } from "./subjects.js"

export type FullConfig = Config & { readonly compatibilityLevel: CompatibilityLevel }

const defaultConfig: FullConfig = { compatibilityLevel: "BACKWARD" }
const defaultMode: Mode = "READWRITE"

/** These scopes always have settings. */
export const isTopScope = (scope: string): boolean => scope === "" || scope === globalScope

/** The narrowest first. */
const scopesOf = (subject: string): string[] => [subject, inContext(contextOf(subject)), globalScope]

/** Each field comes from the narrowest scope that has it. An alias applies only to its own subject. */
export function configInScope({ configs }: RegistryState, subject: string): FullConfig {
  const [own, ...wider] = scopesOf(subject).map((scope) => configs.get(scope)?.value)
  const { alias: _, ...inherited }: FullConfig = Object.assign({}, defaultConfig, ...wider.reverse())
  return { ...inherited, ...own }
}

export function ownConfig(state: RegistryState, scope: string): FullConfig | undefined {
  const own = state.configs.get(scope)?.value
  if (own === undefined && !isTopScope(scope)) return undefined
  return { ...own, compatibilityLevel: configInScope(state, scope).compatibilityLevel }
}

export function modeInScope({ modes }: RegistryState, subject: string): Mode {
  const found = scopesOf(subject).flatMap((scope) => modes.get(scope)?.value ?? [])
  return found.includes("READONLY_OVERRIDE") ? "READONLY_OVERRIDE" : (found[0] ?? defaultMode)
}

export const ownMode = ({ modes }: RegistryState, scope: string): Mode | undefined =>
  modes.get(scope)?.value ?? (isTopScope(scope) ? defaultMode : undefined)

export const wrongMode = (subject: string, problem: string): Error =>
  errors.notPermitted(`Subject ${subject} in context ${inContext(contextOf(subject))} is ${problem} mode`)

export function refuseIfReadOnly(state: RegistryState, subject: string): void {
  if (modeInScope(state, subject).startsWith("READONLY")) throw wrongMode(subject, "in read-only")
}

/** Absent fields stay, and fields that are null are removed. */
export function changeConfig(state: RegistryState, scope: string, fields: object): Change<Config> {
  refuseIfReadOnly(state, scope)
  const result: Config = withoutEmpty({ ...state.configs.get(scope)?.value, ...fields })
  return { records: [records.config(scope, result)], result }
}

export function deleteConfig(state: RegistryState, scope: string): Change<FullConfig> {
  const result = ownConfig(state, scope)
  if (result === undefined) throw errors.noSubject(scope)
  refuseIfReadOnly(state, scope)
  return { records: records.removal(state.configs.get(scope)), result }
}

/** An import without `force` needs a scope without subjects, and removes the soft-deleted ones. */
export function changeMode(state: RegistryState, scope: string, mode: Mode, isForced: boolean): Change<Mode> {
  if (mode === "FORWARD" && scope !== globalScope)
    throw errors.invalidMode("Forward mode only supported on global level")
  const beginsImport = mode === "IMPORT" && modeInScope(state, scope) !== "IMPORT" && !isForced
  const versions = beginsImport ? state.versionsIn(scope) : []
  if (versions.some(({ deleted }) => !deleted)) throw errors.notPermitted("Cannot import since found existing subjects")
  refuseIfReferenced(state, versions, true)
  return { records: [...removalOf(state, versions), records.mode(scope, mode)], result: mode }
}

/** `isRecursive`: for a context, also the modes of its subjects. */
export function deleteMode(state: RegistryState, scope: string, isRecursive: boolean): Change<Mode | undefined> {
  const result = ownMode(state, scope)
  if (result === undefined && !isRecursive) throw errors.noSubject(scope)
  const isContext = splitSubject(scope).name === ""
  const scopes = isRecursive && isContext ? [...state.modes.keys()].filter((each) => isInScope(scope, each)) : [scope]
  return { records: scopes.flatMap((each) => records.removal(state.modes.get(each))), result }
}
