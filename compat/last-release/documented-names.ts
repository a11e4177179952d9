/** Finds the calls, options, flags and settings of a checkout or of an unpacked release. Each name is a line. */
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { page, readme } from "../../verify/harness/manual-pages.js"
import { runOk } from "../work.js"

const compilerMsMax = 300_000

async function callsOf(root: string): Promise<string[]> {
  const program = fileURLToPath(new URL("./print-calls.js", import.meta.url))
  return (await runOk(process.execPath, [program, root], { timeoutMs: compilerMsMax })).trim().split("\n")
}

/** The step `docs` compares these two pages with the code. A name begins with the heading of its section. */
function flagsAndSettingsOf(root: string): string[] {
  const namesIn = (name: string, pattern: RegExp): string[] =>
    page(name, root)
      .split(/^## /m)
      .flatMap((section) => [...section.matchAll(pattern)].map(([each]) => `${section.split("\n", 1)[0]} ${each}`))
  return [
    ...namesIn("reference/commands", /(?<=^\| `(?:-\w, )?|^Common flags: .*`)--[\w.-]+|(?<=^\| `)-\w\b/gm),
    ...namesIn("reference/settings", /(?<=^\| `)[^`]+/gm),
  ]
}

/**
 * The words that the manual shows as code or as a heading. `new Client` is also a word. The pages about upgrades do not
 * count, because they show former names.
 */
function documentedWords(root: string): Set<string> {
  const pages = readdirSync(join(root, "docs"), { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".md") && !/^internals|upgrade/.test(path))
    .map((path) => readFileSync(join(root, "docs", path), "utf8"))
  const code = [page(readme, root), ...pages].flatMap((text) => text.match(/```.*?```|`[^`\n]+`|^## \w+$/gms) ?? [])
  return new Set(code.flatMap((text) => [...(text.match(/\w+/g) ?? []), ...(text.match(/new \w+/g) ?? [])]))
}

export const namesOf = async (root: string): Promise<string[]> => [
  ...(await callsOf(root)),
  ...flagsAndSettingsOf(root),
]

/** Leaves out each call and option that has a word which the manual does not show. */
export async function documentedNamesOf(root: string): Promise<string[]> {
  const words = documentedWords(root)
  const isDocumented = (name: string): boolean => name.match(/(?:new )?\w+/g)!.every((word) => words.has(word))
  return [...(await callsOf(root)).filter(isDocumented), ...flagsAndSettingsOf(root)]
}
