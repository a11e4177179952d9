/** Visits a range of offsets in a map or a set. */
import type { Offset } from "../../core/base/ids.js"

/** The time grows with the smaller one of the range and the map. `visit` may delete its offset. */
export function forEachIn(
  map: ReadonlyMap<Offset, unknown> | ReadonlySet<Offset>,
  first: Offset,
  last: Offset,
  visit: (offset: Offset) => void,
): void {
  if (last - first >= map.size) {
    for (const offset of map.keys()) if (offset >= first && offset <= last) visit(offset)
  } else for (let offset = first; offset <= last; offset++) if (map.has(offset)) visit(offset)
}
