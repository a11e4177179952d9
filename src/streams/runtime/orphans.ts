/** Refuses a topology that lacks a store or a repartition topic with which the application has run before. */
import { StreamsError } from "../errors.js"
import type { EarlierRun } from "../formats/earlier-run.js"

const internalName = /^(.+)-(?:changelog|repartition|subscription-(?:registration|response)-topic)$/

/** `used`: all topics of the topology. Errors: StreamsError; those of the admin client. */
export async function refuseOrphans(run: EarlierRun, used: ReadonlySet<string>): Promise<void> {
  const { applicationId, removedStores } = run.settings
  const prefix = `${applicationId}-`
  const unused = [...run.topics.keys()].flatMap((topic) => {
    const name = topic.startsWith(prefix) ? internalName.exec(topic.slice(prefix.length))?.[1] : undefined
    return name === undefined || used.has(topic) || removedStores.includes(name) ? [] : [{ topic, name }]
  })
  if (unused.length === 0) return
  const [offsets, groups] = await Promise.all([run.offsets(), run.admin.listGroups()])
  // Without offsets, all records are processed again, so no result depends on the old state.
  if (offsets.length === 0) return
  const longerIds = groups.map(({ groupId }) => groupId).filter((groupId) => groupId.startsWith(prefix))
  const orphans = unused.filter(({ topic }) => !longerIds.some((groupId) => topic.startsWith(`${groupId}-`)))
  if (orphans.length === 0) return
  const named = orphans.map(({ topic, name }) =>
    topic.endsWith("-changelog") ? `the store ${name} (topic ${topic})` : `the repartition topic ${topic}`,
  )
  const names = [...new Set(orphans.map(({ name }) => JSON.stringify(name)))].join(", ")
  throw new StreamsError(
    "ORPHANED_STATE",
    `the application ${applicationId} has run with ${named.join(" and ")}, which its topology no longer has. ` +
      "To keep the state, give the operator its former name. " +
      `To continue without it, set removedStores: [${names}]. ` +
      `To process all records again, run: ottla streams reset ${applicationId}`,
  )
}
