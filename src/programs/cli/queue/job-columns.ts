/** Has the columns about jobs that `queue describe` and `group explain` share. */
import { deadText, firstUnfinishedText, type TopicJobs } from "../../../client/admin/topic-jobs.js"
import type { Column } from "../output.js"
import { durationText } from "../../command/text.js"

export const jobColumns: readonly Column<TopicJobs>[] = [
  { head: "READY", of: ({ ready }) => String(ready) },
  { head: "DEAD", of: deadText },
  { head: "DELETED", of: ({ deleted }) => String(deleted) },
  { head: "OLDEST-READY", of: ({ oldestReadyAgeMs: ms }) => (ms === null ? "-" : durationText(ms)) },
  { head: "FIRST-UNFINISHED", of: firstUnfinishedText },
]
