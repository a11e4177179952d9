/**
 * Writes the sections of docs/reference/performance.md. Each benchmark has one section and replaces the whole of it.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

const introduction = `# Performance

Each section is written by the command that it names. A ratio above 1 means that Ottla has the larger value. [Profiles](../internals/verification.md#profiles) show where the time of a row goes.
`

/**
 * Returns the page with this section, which replaces the earlier one or is added at the end. `text` has headings of
 * level 3 and below.
 */
export function withSection(page: string, title: string, text: string): string {
  const [head = introduction, ...sections] = page === "" ? [introduction] : page.split(/^(?=## )/m)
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
  const file = join(root, "docs", "reference", "performance.md")
  writeFileSync(file, withSection(existsSync(file) ? readFileSync(file, "utf8") : "", title, text))
}
