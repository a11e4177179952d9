/** Finds the mirrors that copy nothing, for the commands and the console. */
import type { ClusterState } from "../../client/admin/cluster-state.js"
import type { MirrorSummary } from "../../client/admin/mirror-types.js"
import { withoutResult } from "../../client/admin/diagnosis/inquirer.js"
import { brokerTimeoutMs } from "../../client/admin/placement/read-state.js"
import type { ClientCore } from "../../client/core.js"
import { ClientError } from "../../client/errors.js"
import { resultWithin } from "../../core/env/waiting.js"
import { rowsOf } from "./loss.js"
import { allMirrors, type Destination, mirrorsOf } from "./modes.js"
import { conditionsOf } from "./translated/condition.js"
import { TranslatedMirrors } from "./translated/mirrors.js"
import { registryTopic } from "./translated/registry.js"

export interface ListedMirror extends MirrorSummary {
  /** Why it may copy nothing. Its partitions stay in the state MIRRORING while the source is gone. */
  readonly problem: string | null
}

/** Errors: as `allMirrors`. */
export async function mirrorsWithProblems(destination: Destination): Promise<ListedMirror[]> {
  const problemOf = async ({ name, mode }: MirrorSummary): Promise<string | null> => {
    const describing = mirrorsOf(destination, mode).describe(name).catch(withoutResult)
    const mirror = await resultWithin(destination.client.cluster.env.timers, brokerTimeoutMs, describing)
    if (mirror === undefined) return "its state cannot be read"
    const rows = rowsOf(mirror.mirroredTopics).filter(({ state }) => state !== "STOPPED")
    if (rows.length === 0 && mirror.mirroredTopics.length > 0) return null
    return mirror.sourceProblem ?? rows.find(({ problem }) => problem !== null)?.problem ?? null
  }
  return Promise.all((await allMirrors(destination)).map(async (each) => ({ ...each, problem: await problemOf(each) })))
}

/** No broker knows these mirrors. Their runners report the same as `ottla_condition`. */
export async function stalledTranslatedMirrors(
  client: ClientCore,
  { partitions }: Pick<ClusterState, "partitions">,
): Promise<string[]> {
  if (!partitions.some(({ topic }) => topic === registryTopic)) return []
  const unknown = (why: string) => [`the state of the translated mirrors cannot be read: ${why}`]
  const reading = new TranslatedMirrors(client).describeAll().then(
    (mirrors) => mirrors.flatMap(conditionsOf).map(({ text, remedy }) => `${text}. Remedy: ${remedy}`),
    (error: unknown) => {
      if (!(error instanceof ClientError)) throw error
      return error.code.endsWith("_AUTHORIZATION_FAILED") ? [] : unknown(error.message)
    },
  )
  return (
    (await resultWithin(client.cluster.env.timers, brokerTimeoutMs, reading)) ?? unknown("their topics do not respond")
  )
}
