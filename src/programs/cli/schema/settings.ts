/** `ottla schema config` and `mode`. Both print what applies after the change. */
import { SchemaRegistryError } from "../../../client/schema-errors.js"
import type { RegistryMode } from "../../../client/schema/registry-client.js"
import type { CompatibilityLevel } from "../../../core/schema/compatibility.js"
import { confirm } from "../confirm.js"
import { UsageError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { jsonText, printLines } from "../output.js"
import { visible } from "../../command/text.js"
import { withRegistry } from "../../command/connection/registry.js"
import type { PrintingFlags } from "./subjects.js"

interface SettingFlags<T> extends PrintingFlags {
  readonly set?: T
  readonly unset: boolean
}

/** Runs `remove` for `--unset`. It is no error if there is nothing to remove. */
async function unsetIfAsked({ set, unset }: SettingFlags<unknown>, remove: () => Promise<void>): Promise<void> {
  if (!unset) return
  if (set !== undefined) throw new UsageError("--set and --unset cannot be used together")
  await remove().catch((error) => {
    if (!(error instanceof SchemaRegistryError && error.isNotFound)) throw error
  })
}

const print = (io: Io, output: OutputForm, word: string, data: object): void =>
  printLines(io, [output === "json" ? jsonText(data, 2) : output === "jsonl" ? jsonText(data) : visible(word)])

export const config = (io: Io, flags: SettingFlags<CompatibilityLevel>, subject?: string): Promise<number> =>
  withRegistry(io, flags, async (registry) => {
    await unsetIfAsked(flags, () => registry.deleteConfig(subject))
    if (flags.set !== undefined) await registry.setConfig({ compatibilityLevel: flags.set }, subject)
    const { compatibilityLevel: own, ...others } = await registry.config(subject)
    const compatibilityLevel = own ?? (await registry.config()).compatibilityLevel
    print(io, flags.output, String(compatibilityLevel), { subject: subject ?? null, compatibilityLevel, ...others })
    return undefined
  })

export const mode = (
  io: Io,
  flags: SettingFlags<RegistryMode> & { readonly force: boolean; readonly yes: boolean },
  subject?: string,
): Promise<number> =>
  withRegistry(io, flags, async (registry) => {
    const { set, force } = flags
    await unsetIfAsked(flags, () => registry.deleteMode(subject))
    const scope = subject === undefined ? "the registry" : `subject ${visible(subject)}`
    if (set === "IMPORT")
      await confirm(io, `IMPORT permanently removes the deleted schemas of ${scope}. Continue?`, flags.yes)
    if (set !== undefined) await registry.setMode(set, subject, { force })
    const found = await registry.mode(subject)
    print(io, flags.output, found, { subject: subject ?? null, mode: found })
    return undefined
  })
