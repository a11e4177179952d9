/** `ottla mirror fence`: makes the topics of a mirror read-only in its source. Other sources than Ottla get ACLs. */
import { fenceAcl } from "../../client/admin/mirror-rules.js"
import { confirm } from "../confirm.js"
import { CommandError } from "../errors.js"
import { printChanges } from "../output.js"
import { runSession } from "../session.js"
import { requireTopics, topicPatterns } from "./change.js"
import { withSource } from "./define.js"
import { mirrorsWith } from "./modes.js"
import { counted, selectedTopics } from "./report.js"
import type { ShowFlags } from "./show.js"
import { type SourceFlags, sourceProperties } from "./source.js"

export interface FenceFlags extends ShowFlags, Omit<SourceFlags, "set"> {
  readonly topic?: readonly string[]
  readonly undo: boolean
  readonly yes: boolean
}

export const fence = (flags: FenceFlags, name: string): Promise<void> =>
  runSession(flags, async (session) => {
    const mirror = await (await mirrorsWith(session, name)).describe(name)
    requireTopics(mirror, topicPatterns(flags))
    const topics = selectedTopics(mirror, topicPatterns(flags)).map(({ sourceName }) => sourceName)
    const properties = new Map([["bootstrap.servers", mirror.source], ...sourceProperties(flags)])
    const source = properties.get("bootstrap.servers")
    const own = (await session.admin.describeCluster()).clusterId
    if (!flags.undo)
      await confirm(`Refuse all producers of ${counted(topics.length, "topic")} in ${source}?`, flags.yes)
    const results = await withSource(session, properties, async (admin) => {
      if ((await admin.describeCluster()).clusterId === own)
        throw new CommandError(`${source} is the destination, not the source`)
      if (await admin.mirrors.isSupported()) return admin.mirrors.setReadOnly(topics, !flags.undo)
      if (!flags.undo) session.say("ACLs do not apply to the super users of the source")
      return flags.undo ? admin.deleteAcls(topics.map(fenceAcl)) : admin.createAcls(topics.map(fenceAcl))
    })
    if (results.some(({ error }) => error?.code === "SECURITY_DISABLED"))
      throw new CommandError(`${source} has no ACLs (authorizer.class.name): stop its producers, or block its ports`)
    const done = flags.undo ? "accepts records again" : "is read-only"
    const changes = topics.map((topic, at) => ({ name: topic, done: `${topic} ${done}`, error: results[at]!.error }))
    return printChanges(changes, flags.output, session.say)
  })
