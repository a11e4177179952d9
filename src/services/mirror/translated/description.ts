/** Describes a translated mirror from what its runner has stored. */
import { withSchemasApart } from "../../../client/admin/mirror-gate.js"
import type {
  MirrorDescription,
  MirroredPartition,
  MirroredTopic,
  MirrorState,
} from "../../../client/admin/mirror-types.js"
import { type Definition, isActive, type Registry } from "./registry.js"
import { type Progress, silenceMsMax, type StoredState } from "./stored-state.js"

/** A runner's transaction can take some seconds. */
const reportAgeMsMax = 2 * silenceMsMax

/** From this age on, a report does not show what would be lost. */
const reportLateMs = silenceMsMax + 1000

export const noRunner = (name: string): string =>
  `no runner is alive. Keep this running: ottla mirror run ${name} -b DESTINATION`

export const hasRunner = ({ report }: StoredState, nowMs: number): boolean =>
  report !== undefined && report.runner !== null && nowMs - report.timeMs < reportAgeMsMax

export function mirroredTopicsOf(all: readonly Progress[], nowMs: number): MirroredTopic[] {
  const topics = new Map<string, { name: string; sourceName: string; partitions: MirroredPartition[] }>()
  for (const { sourceTopic, topic, partition, state, next, sourceEnd, completeMs, failure, problem, loss } of all) {
    const entry = topics.get(sourceTopic) ?? { name: topic, sourceName: sourceTopic, partitions: [] }
    topics.set(sourceTopic, entry)
    const isStopped = state === "STOPPED"
    const problems = [isStopped ? null : (failure?.reason ?? problem), loss?.text].filter((text) => text)
    entry.partitions.push({
      ...{ partition, state, sourceOffset: sourceEnd, mirroredOffset: next },
      lagRecords: sourceEnd === null ? null : Math.max(0, sourceEnd - next),
      lagMs: isStopped ? null : Math.max(0, Math.round(nowMs - (completeMs ?? nowMs))),
      problem: problems.join("; ") || null,
    })
  }
  for (const { partitions } of topics.values()) partitions.sort((a, b) => a.partition - b.partition)
  return [...topics.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
}

export function descriptionOf(
  definition: Definition,
  registry: Registry,
  stored: StoredState,
  nowMs: number,
  isAlive = hasRunner(stored, nowMs),
): MirrorDescription {
  const { name, id, settings, secrets } = definition
  const { report } = stored
  const silentMs = isAlive && report !== undefined ? nowMs - report.timeMs : 0
  const isLate = silentMs > reportLateMs
  // The next runner follows the orders before it copies anything.
  const progress = [...stored.progress.values()].map((each): Progress => {
    if (isAlive) return isLate ? { ...each, completeMs: each.completeMs ?? report!.timeMs } : each
    const wanted = registry.wanted(id, each.sourceTopic)
    const isPaused = wanted.state === "paused" && each.state === "MIRRORING"
    const state = isActive(wanted) ? (isPaused ? "PAUSED" : each.state) : "STOPPED"
    return { ...each, state, completeMs: each.completeMs ?? report?.timeMs ?? null }
  })
  const mirroredTopics = mirroredTopicsOf(progress, nowMs)
  const partitionsByState: Partial<Record<MirrorState, number>> = {}
  for (const { state } of progress) partitionsByState[state] = (partitionsByState[state] ?? 0) + 1
  const tasks = (report?.tasks ?? [{ task: "topics", problem: null, successMs: null } as const]).map(
    ({ task, problem, successMs }) => ({
      task,
      sinceSuccessMs: successMs === null ? null : Math.max(0, Math.round(nowMs - successMs)),
      problem: isAlive ? problem : noRunner(name),
    }),
  )
  const claim = [...registry.owners().values()].find((each) => each.id === id)
  return {
    sourceClusterId: claim?.upstream[0] ?? null,
    ...{ name, mode: "translated", source: settings["bootstrap.servers"] ?? "", topics: mirroredTopics.length },
    ...{ partitionsByState, mirroredTopics, tasks, skipped: withSchemasApart(stored.skipped) },
    settings: { ...settings, ...Object.fromEntries(secrets.map((secret) => [secret, "(given to the runner)"])) },
    sourceProblem: !isAlive
      ? noRunner(name)
      : isLate
        ? `the runner has not reported for ${Math.round(silentMs / 1000)} s`
        : (report?.sourceProblem ?? null),
  }
}
