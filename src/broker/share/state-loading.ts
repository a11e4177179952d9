/** Reads the stored batches of a share partition into its window, one page at a time. */
import type { Offset } from "../../core/base/ids.js"
import type { Clock } from "../../core/env/env.js"
import { Errors } from "../../core/protocol/errors.js"
import type { DeliveryWindow, Refusal } from "./delivery-window.js"
import type { StateRead } from "./state-client.js"
import { notLeading, refusalOf } from "./state-writer.js"

export async function loadPages(
  window: DeliveryWindow,
  first: StateRead,
  readFrom: (offset: Offset) => Promise<StateRead>,
  clock: Clock,
): Promise<Refusal | undefined> {
  for (let page = first; ;) {
    window.load(page.batches, clock.monotonicMs())
    if (page.hasMore !== true) return undefined
    page = await readFrom(page.batches.at(-1)!.lastOffset + 1)
    if (page.errorCode !== Errors.NONE) return refusalOf(page)
    // A reset or a late write has removed batches between two pages.
    if (page.stateEpoch !== first.stateEpoch || page.startOffset !== first.startOffset) return notLeading
  }
}
