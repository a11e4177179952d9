/** Deliberate faults in the fail-back, which its workload must find. `mutants.ts` describes how they are applied. */
import type { Mutant } from "./mutants.js"

/** `story`: a topic or a kind of change that the seed needs. */
const mutant = (name: string, story: string, file: string, find: string, replace: string): Mutant => ({
  name: `fail-back: ${name}`,
  edits: [{ file: `${file}.js`, find, replace }],
  workload: "fail-back",
  story,
})

const again = "broker/replication/mirror/copy-again"
const groups = "services/mirror/exact/fail-back-groups"

export const failBackMutants: readonly Mutant[] = [
  mutant("follows the source's start", "trim", "broker/replication/mirror/copying", " || topic.isFailBack", ""),
  mutant(
    "takes the source's retention",
    "retention",
    "broker/controller/rules/mirrors-topics",
    "!entry.isFailBack",
    "true",
  ),
  mutant("trusts a compacted log", "table", again, "if (mayBeCompactedBeyond(log, commonEnd))", "if (false)"),
  mutant("leaves out trimmed records", "trim", again, "sourceStart < log.logStartOffset", "false"),
  mutant("copies again without saving", "table", "broker/replication/mirror/alignment", " || topic.isFailBack", ""),
  mutant(
    "keeps the registry's state",
    "schema",
    "services/registry/reader",
    "replica.leaderEpoch = found.leaderEpoch",
    "",
  ),
  mutant("keeps revoked ACLs", "acl", "services/mirror/exact/fail-back", "await adoptAcls(run, names);", ""),
  mutant(
    "forgets groups with members",
    "member",
    groups,
    "await moveMarks(run, topics, left)",
    "await moveMarks(run, topics, [])",
  ),
  mutant("does not save offsets", "commit", groups, '"offsets", former', '"offsets", []'),
  mutant(
    "saves offsets only when it corrects them",
    "commit",
    groups,
    '"offsetsBefore", former',
    '"offsetsBefore", []',
  ),
]
