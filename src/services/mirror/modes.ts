/** Finds out whether a mirror is exact or translated. */
import type { ComparingMirrors, MirrorMode, MirrorSummary } from "../../client/admin/mirror-types.js"
import { ClientError } from "../../client/errors.js"
import { translatedMirrors } from "./translated/index.js"
import type { Admin } from "../../client/admin/admin.js"
import type { ClientCore } from "../../client/core.js"

export interface Destination {
  readonly admin: Admin
  readonly client: ClientCore
  /** The kinds of mirrors to look for. Default: both. */
  readonly modes?: readonly MirrorMode[]
}

async function modesOf({ admin, modes = ["exact", "translated"] }: Destination): Promise<readonly MirrorMode[]> {
  return (await admin.mirrors.isSupported()) ? modes : modes.filter((mode) => mode !== "exact")
}

export const mirrorsOf = ({ admin, client }: Destination, mode: MirrorMode): ComparingMirrors =>
  mode === "exact" ? admin.mirrors : translatedMirrors(client)

/** A user who may see only one kind gets that kind. If it has no mirror, the refusal is thrown. */
export async function allMirrors(destination: Destination): Promise<MirrorSummary[]> {
  const found: MirrorSummary[] = []
  let refusal: ClientError | undefined
  for (const mode of await modesOf(destination))
    try {
      found.push(...(await mirrorsOf(destination, mode).list()))
    } catch (error) {
      if (!(error instanceof ClientError && error.code.endsWith("_AUTHORIZATION_FAILED"))) throw error
      refusal ??= error
    }
  if (refusal !== undefined && found.length === 0) throw refusal
  return found.sort((a, b) => (a.name < b.name ? -1 : 1))
}

/** An exact mirror is found without reading a topic, which may be offline during a fail-over. */
export async function findMirrors(destination: Destination, name: string): Promise<ComparingMirrors | undefined> {
  const { mirrors } = destination.admin
  const exact = (await modesOf(destination)).includes("exact") ? await mirrors.list().catch(() => []) : []
  if (exact.some((each) => each.name === name)) return mirrors
  const found = (await allMirrors(destination)).find((each) => each.name === name)
  return found && mirrorsOf(destination, found.mode)
}
