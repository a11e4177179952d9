/** Finds the source's new topics and partitions, and notices topics that the source has deleted or created again. */
import { zeroUuid } from "../../../core/base/ids.js"
import { mirrorMetadata, type TopicChange } from "../../../client/admin/mirror-requests.js"
import { clusterCapabilities } from "../../../client/cluster/capabilities.js"
import { type NameFilter, patternsOf, topicFilter } from "../../../client/admin/mirror-rules.js"
import { mirrorText } from "../../../core/config/mirror-configs.js"
import { activeMirrorOf, mirrorByName, topicMirror } from "../../../broker/metadata/mirrors.js"
import { Errors } from "../../../core/protocol/errors.js"
import { replicaCounts } from "../replica-counts.js"
import { prepareFailBack, saveSettings } from "./fail-back.js"
import {
  activeTopics,
  change,
  checkSourceCluster,
  hasOtherId,
  isAtSource,
  isPaused,
  type LinkedTopic,
  type LinkRun,
  readSourceTopics,
  type SourceTopic,
  type SourceTopics,
} from "./link-run.js"
import { noteQueuesOfNewTopics } from "./queues.js"
import { noteNames } from "./saved-values.js"
import { wantedSettings } from "./topic-settings.js"

/** Brokers learn about a topic at different times, so it counts as deleted only after this time. */
const absenceMsMin = 5000

/** What the user has asked for. A run without it never changes an existing topic. */
export interface TopicRequest {
  readonly isSelected: NameFilter
  readonly isFailBack: boolean
}

export class TopicFinder {
  /** By topic id: since when the source does not know the topic. */
  #absentSinceMs = new Map<string, number>()
  /** By topic name: why the last fail-back has left it out. Later runs do not try again, so they repeat this. */
  readonly #refusals = new Map<string, string>()
  #filter: { readonly settings: LinkRun["settings"]; readonly matches: NameFilter } | undefined

  /** Returns true if it has added topics or partitions. */
  async run(run: LinkRun, request?: TopicRequest): Promise<boolean> {
    const { settings } = run
    const list = (name: string) => patternsOf(mirrorText(settings, `mirror.topics.${name}`))
    if (this.#filter?.settings !== settings)
      this.#filter = { settings, matches: topicFilter(list("include"), list("exclude")) }
    const { matches } = this.#filter
    const active = activeTopics(run.image(), run.name)
    if (active.length === 0 && list("include").length === 0) return false
    const source = await readSourceTopics(run)
    checkSourceCluster(active, source.clusterId)
    await this.#noticeChanges(run, active, source)
    const grown = active
      .filter((topic) => isAtSource(topic, source))
      .map(({ name, partitions }) => ({
        name,
        partitions: source.topics.get(name)!.partitions,
        before: partitions.length,
      }))
      .filter(({ partitions, before }) => partitions > before)
    const extended = await apply(run, "updateTopics", grown)
    const isResting = active.length > 0 && active.every(isPaused)
    const wanted = [...source.topics.values()].filter(
      ({ name, errorCode, partitions }) =>
        errorCode === Errors.NONE && partitions > 0 && matches(name) && (!isResting || request?.isSelected(name)),
    )
    if (request?.isFailBack === true) {
      const own = [...run.image().topics.keys()].filter((name) => matches(name) && !source.topics.has(name))
      await noteNames(run, "topics", "The source lacks these topics. They stay until you delete them", own)
    }
    const added = await this.#add(run, wanted, source.clusterId, request)
    return extended + added > 0
  }

  async #add(run: LinkRun, wanted: readonly SourceTopic[], clusterId: string, request?: TopicRequest): Promise<number> {
    const isTried = (name: string): boolean => request?.isFailBack === true && request.isSelected(name)
    const names = new Set(wanted.map(({ name }) => name))
    for (const name of this.#refusals.keys()) {
      const here = run.image().topics.get(name)
      const isSettled =
        here === undefined || !names.has(name) || activeMirrorOf(run.image(), here.topicId) !== undefined
      if (isSettled || isTried(name)) this.#refusals.delete(name)
    }
    const skip: LinkRun["skip"] = (kind, name, reason) => {
      if (kind === "topic" && isTried(name)) this.#refusals.set(name, reason)
      else run.skip(kind, name, reason)
    }
    const added = await addTopics({ ...run, skip }, wanted, clusterId, request)
    for (const [name, reason] of this.#refusals)
      run.skip("topic", name, `${reason} (at the last ottla mirror start --fail-back)`)
    return added
  }

  async #noticeChanges(run: LinkRun, active: readonly LinkedTopic[], source: SourceTopics): Promise<void> {
    // The list of all topics also lacks those that the user may not see.
    const unlisted = active.filter(({ name }) => !source.topics.has(name)).map(({ name }) => name)
    const asked = unlisted.length === 0 ? source : await readSourceTopics(run, unlisted)
    const absentSinceMs = new Map<string, number>()
    const found = {
      sourceDeleted: [] as TopicChange[],
      sourceRecreated: [] as TopicChange[],
      recover: [] as TopicChange[],
    }
    for (const topic of active) {
      const { name, topicId, entry } = topic
      const there = source.topics.get(name) ?? asked.topics.get(name)
      if (there?.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION) {
        absentSinceMs.set(topicId, this.#absentSinceMs.get(topicId) ?? run.nowMs())
        const isSure = run.nowMs() - absentSinceMs.get(topicId)! >= absenceMsMin
        if (isSure && entry.atSource !== "deleted") found.sourceDeleted.push({ name })
      } else if (there?.errorCode === Errors.TOPIC_AUTHORIZATION_FAILED)
        run.skip("topic", name, "the mirror's user needs Read and DescribeConfigs on it in the source")
      else if (there?.errorCode === Errors.NONE && entry.atSource !== "recreated") {
        const hasIds = entry.sourceTopicId !== zeroUuid && there.topicId !== zeroUuid
        // Without ids, only the time without the topic shows that it is another one.
        const wasAbsent = entry.atSource === "deleted" || this.#absentSinceMs.has(topicId)
        if (hasOtherId(topic, there) || (!hasIds && wasAbsent)) found.sourceRecreated.push({ name })
        else if (entry.atSource === "deleted") found.recover.push({ name })
      }
    }
    for (const action of ["sourceDeleted", "sourceRecreated", "recover"] as const)
      await apply(run, action, found[action])
    this.#absentSinceMs = absentSinceMs
  }
}

/** Returns the number of changed topics. */
async function apply(
  run: LinkRun,
  action: Parameters<typeof change>[1],
  topics: readonly TopicChange[],
): Promise<number> {
  const results = await change(run, action, topics)
  for (const { name, error } of results) if (error !== undefined) run.skip("topic", name, error.message)
  return results.filter(({ error }) => error === undefined).length
}

function isNewHere(run: LinkRun, { name, topicId }: SourceTopic, request: TopicRequest | undefined): boolean {
  const image = run.image()
  const here = image.topics.get(name)
  if (here === undefined) return true
  const mirror = activeMirrorOf(image, here.topicId)
  if (mirror === undefined && request?.isFailBack === true && request.isSelected(name)) return true
  if (topicMirror(image, here.topicId)?.mirror === run.name) return false
  const reason =
    mirror !== undefined
      ? `the mirror ${mirror} copies it already, and a topic can have only one source`
      : topicId === here.topicId || topicId === zeroUuid
        ? "it exists here. If one is a copy of the other, use ottla mirror start --fail-back"
        : "this cluster has another topic with this name. Delete it, or add it to mirror.topics.exclude"
  run.skip("topic", name, reason)
  return false
}

const awaitsFailBack = (run: LinkRun, { name, topicId }: SourceTopic): boolean =>
  run.image().topics.get(name)?.topicId === topicId && activeMirrorOf(run.image(), topicId) === undefined

async function addTopics(
  run: LinkRun,
  matching: readonly SourceTopic[],
  clusterId: string,
  request: TopicRequest | undefined,
): Promise<number> {
  const wanted = matching.filter((topic) => isNewHere(run, topic, request))
  if (wanted.length === 0) return 0
  const names = wanted.map(({ name }) => name)
  const existing = new Set(names.filter((name) => run.image().topics.has(name)))
  const [settings, chains] = [await wantedSettings(run, names), await readChains(run, names, existing.size > 0)]
  const replicas = await replicaCounts(run.destination.admin, wanted, run.settings.get("mirror.replication.factor"))
  const topics = wanted.flatMap(({ name, topicId, partitions }): TopicChange[] => {
    const found = settings.get(name)!
    const replicationFactor = replicas.get(name) ?? -1
    // With the defaults of this cluster, retention could delete records that the source keeps.
    if (found.error !== undefined) run.skip("topic", name, `its settings cannot be read: ${found.error.message}`)
    const chain = [clusterId, ...(chains.get(name) ?? [])]
    return found.error === undefined
      ? [{ name, topicId, partitions, replicationFactor, settings: found.changes, chain }]
      : []
  })
  // The source's new topics are added before the request of a fail-back arrives, and bring the settings of groups.
  if (request?.isFailBack !== true && matching.some((topic) => awaitsFailBack(run, topic))) await saveSettings(run, [])
  const prepared = request?.isFailBack === true ? await prepareFailBack(run, topics) : topics
  await noteQueuesOfNewTopics(
    run,
    prepared.map(({ name }) => name),
  )
  // A stop changes the settings first.
  if (mirrorByName(run.image(), run.name)?.settings !== run.settings)
    throw new Error("the mirror was changed meanwhile")
  return apply(run, "addTopics", prepared)
}

/** Returns the clusters from which the source itself copies these topics. Only an existing topic can close a loop. */
async function readChains(
  { source: { routing } }: LinkRun,
  topics: string[],
  isRequired: boolean,
): Promise<Map<string, readonly string[]>> {
  try {
    if (!(await clusterCapabilities(routing, routing.begin())).isOttla) return new Map()
    const found = await mirrorMetadata(routing, routing.begin(), { mirrors: null, topics })
    return new Map(found.topics.map(({ name, chain }) => [name, chain]))
  } catch (error) {
    if (isRequired || (error as { code?: string }).code !== "CLUSTER_AUTHORIZATION_FAILED") throw error
    return new Map()
  }
}
