// Finds links and names of files, folders and modules that lead to nothing, in the documentation and in comments.
import { readdirSync, readFileSync } from "node:fs"
import { join, relative } from "node:path"
import { brokenLinks } from "./links.mjs"
import { root, sourceFiles, sourceRoots } from "./prepare.mjs"

const folders = [...sourceRoots, "scripts", "docs", "bin", "dashboards"]
const files = [
  ...readdirSync(root, { withFileTypes: true }).flatMap((entry) => (entry.isFile() ? [entry.name] : [])),
  ...sourceFiles("", folders).map((file) => relative(root, file).replaceAll("\\", "/")),
]
const source = /\.(ts|cts|mjs)$/
/** These pages also name modules without their folder, such as `replica-placer`. */
const pagesAboutCode = /^(docs\/internals\/architecture|src\/[^/]+\/README)\.md$/
/** Files that the documentation tells its readers to create. */
const filesOfReaders = ["first.ts"]

/** Every file, module and folder by its path and by each end of the path: `raft/elections.ts`, `elections`. */
const known = new Set(filesOfReaders)
const folderNames = new Set()
for (const file of files) {
  const parts = file.split("/")
  for (let start = 0; start < parts.length; start++) {
    const path = parts.slice(start).join("/")
    known.add(path).add(path.replace(source, ""))
    for (let end = start + 1; end < parts.length; end++) known.add(parts.slice(start, end).join("/"))
  }
  for (const name of parts.slice(0, -1)) folderNames.add(name)
}
const texts = new Map(
  files
    .filter((file) => (source.test(file) || file.endsWith(".md")) && !file.includes("/testdata/"))
    .map((file) => [file, readFileSync(join(root, file), "utf8")]),
)

/** Whether a text in backticks is meant as the name of a file, folder or module of the repository. */
function isName(text, file) {
  if (!/^[\w.<>*/-]+$/.test(text)) return false
  if (source.test(text)) return /\w\.\w+$/.test(text)
  if (!file.endsWith(".md")) return false
  if (text.includes("/")) return folderNames.has(text.split("/")[0])
  return pagesAboutCode.test(file) && /^[a-z]+(-[a-z]+)+$/.test(text)
}

function exists(text) {
  const path = text.replace(/^(\.\.?\/)+/, "").replace(/\/$/, "")
  if (known.has(path)) return true
  if (/[*<]/.test(path)) {
    const pattern = new RegExp(`^${path.replaceAll(".", "\\.").replace(/\*|<\w+>/g, "[^/]+")}$`)
    return [...known].some((each) => pattern.test(each))
  }
  // Files of a data directory are texts in the code.
  return [...texts].some(([file, code]) => source.test(file) && code.includes(`"${path}"`))
}

const pages = [...texts.keys()].filter((file) => file.endsWith(".md"))
const broken = brokenLinks(root, pages)
for (const line of broken) process.stderr.write(`${line}\n`)
let wrong = broken.length
for (const [file, text] of texts) {
  const isPage = file.endsWith(".md")
  let isExample = false
  for (const [index, line] of text.split("\n").entries()) {
    if (isPage && /^\s*```/.test(line)) isExample = !isExample
    if (isExample || (!isPage && !/^\s*(\/\/|\/?\*)/.test(line))) continue
    for (const [, name] of line.matchAll(/`([^`]+)`/g)) {
      if (!isName(name, file) || exists(name)) continue
      process.stderr.write(`${file}:${index + 1}: ${name} does not exist\n`)
      wrong += 1
    }
  }
}
process.exit(wrong === 0 ? 0 : 1)
