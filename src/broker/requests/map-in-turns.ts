/** Answers the items of a request, such as its groups, in several turns of the event loop. */
import { itemsPerTurn } from "../coordinator/list-in-turns.js"
import type { Timers } from "../../core/env/env.js"

/** Like `Promise.all(items.map(answer))`. An item does not wait for the answers of earlier ones. */
export async function mapInTurns<Item, Answer>(
  timers: Pick<Timers, "soon">,
  items: readonly Item[],
  answer: (item: Item) => Answer | Promise<Answer>,
): Promise<Answer[]> {
  const parts: Promise<Answer[]>[] = []
  for (let start = 0; start < items.length; start += itemsPerTurn) {
    if (start > 0) await new Promise<void>((resolve) => timers.soon(resolve))
    const part = Promise.all(items.slice(start, start + itemsPerTurn).map((item) => answer(item)))
    // The error is thrown below. Without a handler until then, it would end the process.
    part.catch(() => {})
    parts.push(part)
  }
  return (await Promise.all(parts)).flat()
}
