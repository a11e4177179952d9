/** `ottla mirror fence`: makes the topics of a mirror read-only in its source. Other sources than Ottla get ACLs. */
import { fenceAcl, isFenceAcl, topicFilter } from "../../../client/admin/mirror-rules.js"
import type { MirrorDescription } from "../../../client/admin/mirror-types.js"
import { type Acl, ClientError } from "../../../client/index.js"
import { confirm } from "../confirm.js"
import { CommandError, NotFoundError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { printChanges } from "../output.js"
import { runSession, type Session } from "../../command/session.js"
import { requireAnyTopic, requireTopics } from "./change.js"
import { topicPatterns } from "./compare.js"
import { withSource } from "./define.js"
import { mirrorsWith } from "./modes.js"
import { counted, selectedTopics } from "../../../services/mirror/loss.js"
import type { ShowFlags } from "./show.js"
import { type SourceFlags, sourceProperties } from "./source.js"

export interface FenceFlags extends ShowFlags, Omit<SourceFlags, "set"> {
  readonly topic?: readonly string[]
  readonly undo: boolean
  readonly yes: boolean
}

/** `allow.everyone.if.no.acl.found` ends for a topic with its first ACL, even if that ACL denies only writing. */
export function topicsWithoutAcl(topics: readonly string[], ofTopics: readonly Acl[]): string[] {
  const namesOf = (type: Acl["patternType"]) =>
    new Set(ofTopics.filter((acl) => acl.patternType === type && !isFenceAcl(acl)).map((acl) => acl.resourceName))
  const [literal, prefixes] = [namesOf("literal"), namesOf("prefixed")]
  const hasPrefix = (topic: string) => [...topic].some((_, at) => prefixes.has(topic.slice(0, at + 1)))
  return literal.has("*") ? [] : topics.filter((topic) => !literal.has(topic) && !hasPrefix(topic))
}

/** `copying`: the topics that the mirror still has to read. Errors: CommandError. */
async function denyWriting({ admin, say }: Session, topics: readonly string[], copying: ReadonlySet<string>) {
  const acls = await admin.describeAcls({ resourceType: "topic" }).catch((error: unknown) => {
    if (!(error instanceof ClientError && error.code === "SECURITY_DISABLED")) throw error
    throw new CommandError("the source has no ACLs (authorizer.class.name): stop its producers, or block its ports")
  })
  const open = topicsWithoutAcl(topics, acls)
  const needed = open.find((topic) => copying.has(topic))
  if (needed !== undefined)
    throw new CommandError(
      `nothing was changed: ${needed} has no ACL in the source. With the first one, its consumers and the mirror could not read it. Allow them to read it, or fence after the promotion`,
    )
  if (open.length > 0) say(`consumers are refused too for ${counted(open.length, "topic")} without other ACLs`)
  say("ACLs do not apply to the super users of the source")
  return admin.createAcls(topics.map(fenceAcl))
}

/** Undefined: the mirror is deleted, and the options name the source and the topics instead. */
async function mirrorToFence(
  session: Session,
  flags: FenceFlags,
  name: string,
): Promise<MirrorDescription | undefined> {
  try {
    return await (await mirrorsWith(session, name)).describe(name)
  } catch (error) {
    if (!(error instanceof NotFoundError && flags.undo)) throw error
    if (flags.topic !== undefined && sourceProperties(session.io, flags).has("bootstrap.servers")) return undefined
    throw new NotFoundError(`${error.message}. If the mirror is deleted, add --source and --topic`)
  }
}

export const fence = (io: Io, flags: FenceFlags, name: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    const patterns = topicPatterns(flags)
    const mirror = await mirrorToFence(session, flags, name)
    if (mirror !== undefined) {
      requireTopics(mirror, patterns)
      requireAnyTopic(mirror, flags)
    }
    const selected = mirror === undefined ? [] : selectedTopics(mirror, patterns)
    const copying = selected.filter(({ partitions }) => partitions.some(({ state }) => state !== "STOPPED"))
    const properties = new Map([["bootstrap.servers", mirror?.source ?? ""], ...sourceProperties(io, flags)])
    const source = properties.get("bootstrap.servers")
    const own = (await session.admin.describeCluster()).clusterId
    if (!flags.undo)
      await confirm(io, `Refuse all producers of ${counted(selected.length, "topic")} in ${source}?`, flags.yes)
    return withSource(session, properties, async (admin) => {
      if (mirror !== undefined && (await admin.describeCluster()).clusterId === own)
        throw new CommandError(`${source} is the destination, not the source`)
      const { isOttla } = await admin.capabilities()
      const topics = mirror ? selected.map(({ sourceName }) => sourceName) : await fenceable(admin, isOttla, patterns!)
      const results = isOttla
        ? await admin.mirrors.setReadOnly(topics, !flags.undo)
        : flags.undo
          ? await admin.deleteAcls(topics.map(fenceAcl))
          : await denyWriting({ ...session, admin }, topics, new Set(copying.map(({ sourceName }) => sourceName)))
      const done = flags.undo ? "accepts records again" : "is read-only"
      const changes = topics.map((topic, at) => ({ name: topic, done: `${topic} ${done}`, error: results[at]!.error }))
      return printChanges(io, changes, flags.output)
    })
  })

/** The ACL of a fence can hide its topic from the list of topics. Errors: NotFoundError. */
async function fenceable(admin: Session["admin"], isOttla: boolean, patterns: readonly string[]): Promise<string[]> {
  const names = isOttla
    ? (await admin.listTopics()).map(({ name }) => name)
    : (await admin.describeAcls({ resourceType: "topic" })).filter(isFenceAcl).map(({ resourceName }) => resourceName)
  const topics = names.filter(topicFilter(patterns))
  if (topics.length === 0) throw new NotFoundError(`no fenced topic of the source matches ${patterns.join(",")}`)
  return topics
}
