/** Answers the calls for tiered storage. */
import * as v from "valibot"
import { plural } from "../../../core/base/format.js"
import { byTopic } from "../../../core/base/group-by.js"
import { quickAdmin } from "../../../client/admin/diagnosis/inquirer.js"
import { offsetRange, type RemoteLog, usesStore } from "../../../client/admin/remote-logs.js"
import type { Result, TopicPartition } from "../../../client/cluster/routing.js"
import type { Handlers, UserClients } from "../handler.js"
import type { TierCalls, TieredPartition, TieredTopic, Tiers } from "../shared/tiers.js"
import { nameSchema } from "./requests.js"
import { sumOf, topicsOf } from "./topics/reads.js"

function partitionOf(result: Result<TopicPartition, RemoteLog>): TieredPartition {
  const log = result.error === undefined ? result : undefined
  return {
    partition: result.partition,
    remoteOffsets: log?.remote ? offsetRange(log.startOffset, log.remote.endOffset) : null,
    localOffsets: log ? offsetRange(log.localStartOffset, log.endOffset) : null,
    remoteBytes: log?.remote?.bytes ?? null,
    localBytes: log?.localBytes ?? null,
    copyLagBytes: log?.remote?.copyLagBytes ?? null,
    segments: log?.remote?.segments ?? null,
    problem: result.error?.message ?? log?.problem ?? null,
  }
}

const totalOf = (partitions: readonly TieredPartition[], topic: string): TieredTopic => ({
  topic,
  remoteBytes: sumOf(partitions.map((each) => each.remoteBytes)),
  localBytes: sumOf(partitions.map((each) => each.localBytes)),
  copyLagBytes: sumOf(partitions.map((each) => each.copyLagBytes)),
  segments: sumOf(partitions.map((each) => each.segments)),
  problem: partitions.find(({ problem }) => problem !== null)?.problem ?? null,
})

/** `only` null: all topics. */
async function tiersOf<Row>(
  clients: UserClients,
  only: string | null,
  rowsOf: (partitions: TieredPartition[], topic: string) => Row | Row[],
): Promise<Tiers<Row> | null> {
  const admin = quickAdmin(clients)
  if (!(await admin.capabilities()).isOttla) return null
  const places = (await topicsOf(clients, only)).flatMap(({ name, partitions }) =>
    partitions.map((_, partition) => ({ topic: name!, partition })),
  )
  const logs = await admin.describeRemoteLogs(places)
  const known = logs.filter((each) => each.error === undefined)
  const failures = logs.flatMap(({ error }) => error ?? [])
  const tiered = new Set(known.filter(usesStore).map(({ topic }) => topic))
  return {
    rows: [...byTopic(logs)].flatMap(([topic, own]) => (tiered.has(topic) ? rowsOf(own.map(partitionOf), topic) : [])),
    stores: [...new Set(known.flatMap(({ store }) => store ?? []))],
    gaps:
      failures.length > 0
        ? [`There is no result for ${plural(failures.length, "partition")}: ${failures[0]!.message}.`]
        : [],
  }
}

export const tierHandlers: Handlers<TierCalls> = {
  "tiers.topics": { kind: "read", input: v.strictObject({}), run: (clients) => tiersOf(clients, null, totalOf) },
  "tiers.partitions": {
    kind: "read",
    input: v.strictObject({ topic: nameSchema }),
    run: (clients, { topic }) => tiersOf<TieredPartition>(clients, topic, (partitions) => partitions),
  },
}
