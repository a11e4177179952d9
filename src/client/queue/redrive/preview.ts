/** Counts what a redrive would do, and changes nothing. */
import { groupBy } from "../../../core/base/group-by.js"
import { LeftOut } from "./left-out.js"
import {
  type DeadLetter,
  isForbidden,
  type LetterTopic,
  openLetters,
  type Selection,
  unreadableHeader,
} from "./letters.js"
import { OutdatedLetters } from "./outdated.js"
import { Progress } from "./progress.js"
import { readQueue, readsRetryTopic } from "./retry-route.js"
import { jobIdOf } from "./sent-jobs.js"

/** A value in the header shows that the record can be read at its offset. */
const isLost = ({ record }: DeadLetter): boolean =>
  record.headers.some(({ key, value }) => key === unreadableHeader && value === null)

/** Errors: those of the admin client and of a consumer. */
export async function previewRedrive(
  letters: LetterTopic,
  selection: Selection,
  includeOutdated: boolean,
): Promise<{ sent: number; unreadable: number } & LeftOut["counts"]> {
  const warnings = new Set<string>()
  const outdated = includeOutdated ? undefined : new OutdatedLetters(letters, (line) => void warnings.add(line))
  const queue = await readQueue(letters).catch((error: unknown) =>
    isForbidden(error) ? undefined : Promise.reject(error),
  )
  const leftOut = new LeftOut()
  const counts = { sent: 0, unreadable: 0 }
  for await (const batch of openLetters(letters, (await Progress.load(letters)).closed, selection))
    for (const found of groupBy(batch.letters, ({ origin }) => origin.topic).values()) {
      const reasons = await outdated?.among(found, queue === undefined || !readsRetryTopic(letters, queue, found))
      for (const letter of found) {
        const reason =
          reasons?.get(letter) ?? (outdated?.followsFirst(letter, jobIdOf(letter)) ? "replaced" : undefined)
        if (reason !== undefined) leftOut.add(letter, reason)
        else counts[isLost(letter) ? "unreadable" : "sent"]++
      }
    }
  for (const line of [...warnings, ...leftOut.lines(true)])
    letters.client.cluster.env.log.log("warn", line, { groupId: letters.group })
  return { ...counts, ...leftOut.counts }
}
