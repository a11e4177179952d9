/** `ottla config get`, `set` and `unset`: show and change settings. */
import { changesCleanup, switchesTieringOff } from "../../../client/admin/settings/cleanup-changes.js"
import type { ConfigChange, ConfigResource } from "../../../client/index.js"
import { NotFoundError, UsageError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { printListing, printChanges } from "../output.js"
import { runSession, type SessionFlags } from "../../command/session.js"
import { confirmTieringOff, sayHowToTier, sayOverwritten } from "../topic/consequences.js"
import { parseSetting } from "../units.js"
import { confirmExpiry } from "./expiry.js"
import { changesOf, differences, parseResource } from "./settings.js"

export interface GetFlags extends SessionFlags {
  readonly output: OutputForm
  readonly all: boolean
}

export interface SetFlags extends SessionFlags {
  readonly output: OutputForm
  readonly dryRun: boolean
  readonly yes: boolean
}

export const get = (io: Io, flags: GetFlags, target: string, names: readonly string[]): Promise<number> =>
  runSession(io, flags, async ({ admin, say }) => {
    const resource = parseResource(target, names[0])
    const keys = names.length > 0 ? names : undefined
    const { describeSettings } = await import("../../../client/admin/settings/setting-facts.js")
    const settings = await describeSettings(admin, resource, keys)
    const missing = names.find((name) => !settings.some((entry) => entry.name === name))
    if (missing !== undefined) {
      const { meantSetting } = await import("./meant-setting.js")
      throw new NotFoundError(`${target} has no setting ${missing}${meantSetting(resource.type, missing)}`)
    }
    const isNode = resource.type === "broker" || resource.type === "broker-logger"
    const isOwn = (source: string) => source !== "default" && (isNode || source === resource.type)
    for (const { name, ignored } of settings)
      if (ignored !== undefined)
        say(`the broker does not use the ${ignored.source} value ${name}=${ignored.value ?? "(secret)"}`)
    const rows = settings
      .filter(({ source }) => flags.all || names.length > 0 || isOwn(source))
      .map(({ name, value, source, isDefault, isSensitive, isReadOnly, type }) => {
        return { resource: target, name, value, source, isDefault, isSensitive, isReadOnly, type }
      })
    printListing(
      io,
      {
        rows,
        columns: [
          { head: "NAME", of: ({ name }) => name },
          { head: "VALUE", of: ({ value, isSensitive }) => (isSensitive ? "(secret)" : (value ?? "(none)")) },
          { head: "FROM", of: ({ source }) => source },
        ],
        nameOf: ({ name }) => name,
        none: `${target} has no settings of its own; --all shows inherited ones`,
      },
      flags.output,
    )
    return undefined
  })

export const set = (io: Io, flags: SetFlags, target: string, settings: readonly string[]): Promise<number> =>
  change(io, flags, target, settings[0], () => changesOf(settings.map(parseSetting), []))

export const unset = (io: Io, flags: SetFlags, target: string, names: readonly string[]): Promise<number> =>
  change(io, flags, target, names[0], () => changesOf([], names))

/** After a refusal: adds known names that are close to unknown ones. */
export async function sayMeant(
  scope: ConfigResource["type"],
  settings: readonly { readonly name: string }[],
  say: (line: string) => void,
): Promise<void> {
  const { meantSetting } = await import("./meant-setting.js")
  for (const { name } of settings) {
    const hint = meantSetting(scope, name)
    if (hint !== "") say(`there is no setting ${name}${hint}`)
  }
}

const change = (
  io: Io,
  { dryRun, ...flags }: SetFlags,
  target: string,
  first: string | undefined,
  parseChanges: () => readonly ConfigChange[],
): Promise<number> =>
  runSession(io, flags, async (session) => {
    const { admin, say } = session
    const resource = parseResource(target, first)
    const changes = parseChanges()
    if (changes.length === 0) throw new UsageError("name at least one setting")
    const [before] = await admin.describeConfigs([resource])
    if (before!.error !== undefined) throw before!.error
    const alter = (validateOnly: boolean) => admin.incrementalAlterConfigs([{ ...resource, changes }], { validateOnly })
    const endsTiering = !dryRun && switchesTieringOff(before!.configs, changes)
    if ((endsTiering || changesCleanup(resource, changes)) && (await alter(true))[0]!.error === undefined) {
      await confirmExpiry(session, resource, changes, { yes: flags.yes, dryRun })
      if (endsTiering) await confirmTieringOff(io, resource.name, flags.yes)
    }
    const [altered] = await alter(dryRun)
    const results = differences(before!.configs, changes).map(({ setting, before: was, after }, index) => ({
      name: target,
      done: `${target} ${setting}: ${was ?? "(none)"} -> ${after}${dryRun ? " (not done)" : ""}`,
      data: { setting, before: was, after, dryRun },
      // All changes have the same error, which is printed once.
      error: index === 0 ? altered!.error : undefined,
    }))
    const exitCode = printChanges(io, altered!.error === undefined ? results : results.slice(0, 1), flags.output)
    if (altered!.error !== undefined) await sayMeant(resource.type, changes, say)
    else await sayOverwritten({ admin, say }, before!.configs, changes)
    const { sayEffects } = await import("./effects.js")
    await sayEffects({ admin, say }, resource.type, changes, altered!.error !== undefined)
    sayHowToTier([altered!.error], say)
    return exitCode
  })
