/**
 * Asks for confirmation before data is deleted.
 *
 * It asks on a terminal only. Otherwise `--yes` is required.
 */
import { createInterface } from "node:readline/promises"
import { CommandError, UsageError } from "../command/errors.js"
import type { Io } from "../command/io.js"

/**
 * Resolves if the user agrees. An answer can take long, so `isCurrent` then checks the facts that the question rests
 * on. Errors: CommandError if the user disagrees or the facts have changed, UsageError if there is no terminal.
 */
export async function confirm(
  io: Io,
  question: string,
  yes: boolean,
  isCurrent: () => Promise<boolean> = async () => true,
): Promise<void> {
  if (yes) return
  if (!io.stdin.isTTY || !io.stderr.isTTY)
    throw new UsageError(`${question} There is no terminal to confirm this: add --yes`)
  const lines = createInterface({ input: io.stdin, output: io.stderr })
  const answer = await lines.question(`${question} [y/N] `)
  lines.close()
  if (!/^y(es)?$/i.test(answer.trim())) throw new CommandError("nothing was changed")
  if (!(await isCurrent()))
    throw new CommandError("nothing was changed, because the question is out of date. Run the command again")
}
