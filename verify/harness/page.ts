/**
 * Writes the sections of bench/RESULTS.md. Each benchmark has one section and replaces the whole of it.
 */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

/**
 * Returns the page with this section, which replaces the earlier one or is added at the end. `text` has headings of
 * level 3 and below.
 */
export function withSection(page: string, title: string, text: string): string {
  const [head = "", ...sections] = page.split(/^(?=## )/m)
  const own = `## ${title}\n\n${text.trim()}\n`
  const index = sections.findIndex((section) => section.startsWith(`## ${title}\n`))
  if (index < 0) sections.push(own)
  else sections[index] = own
  return [head, ...sections]
    .map((part) => part.trim())
    .join("\n\n")
    .concat("\n")
}

export function writeSection(root: string, title: string, text: string): void {
  const file = join(root, "bench", "RESULTS.md")
  writeFileSync(file, withSection(readFileSync(file, "utf8"), title, text))
}
