/** Repeats a step of a light load for as long as other work runs. */

/** Rejects if either fails, but only after both have ended, so that the caller can delete their files. */
export async function repeatDuring(work: Promise<unknown>, step: () => Promise<unknown>): Promise<void> {
  let isOver = false
  const repeat = async (): Promise<void> => {
    while (!isOver) await step()
  }
  for (const result of await Promise.allSettled([work.finally(() => (isOver = true)), repeat()]))
    if (result.status === "rejected") throw result.reason
}
