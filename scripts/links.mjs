// Finds links in Markdown pages that lead to no file or heading.
import { existsSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"

const anchorsOf = (text) =>
  [...text.matchAll(/^#+ (.*)$/gm)].map(([, title]) =>
    title
      .toLowerCase()
      .replace(/[^\w\- ]/g, "")
      .replaceAll(" ", "-"),
  )

/** Returns one line for each broken link. `pages` are paths in `folder`. */
export function brokenLinks(folder, pages) {
  const broken = []
  for (const page of pages) {
    const path = join(folder, page)
    for (const [, link] of readFileSync(path, "utf8").matchAll(/\]\(([^)\s]+)\)/g)) {
      if (/^https?:/.test(link)) continue
      const [file, anchor] = link.split("#")
      const target = file === "" ? path : join(dirname(path), file)
      if (!existsSync(target) || (anchor !== undefined && !anchorsOf(readFileSync(target, "utf8")).includes(anchor)))
        broken.push(`${page}: the link ${link} leads nowhere`)
    }
  }
  return broken
}
