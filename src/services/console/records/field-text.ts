/** Finds a field of JSON by a path such as `lines.0.sku`, without parsing its numbers. */
import { partsOf } from "../../../core/http/json-text.js"

const depthMax = 16

/** For valid JSON. A name can contain dots. Undefined: there is no such field. */
export function fieldText(json: string, path: string, depth = 1): string | undefined {
  if (depth > depthMax || !/^\s*[[{]/.test(json)) return undefined
  let index = 0
  for (const { name = String(index), start, end } of partsOf(json)) {
    index++
    if (path === name) return json.slice(start, end)
    if (!path.startsWith(`${name}.`)) continue
    const inner = fieldText(json.slice(start, end), path.slice(name.length + 1), depth + 1)
    if (inner !== undefined) return inner
  }
  return undefined
}
