// Writes the reference of commands and flags from the declarations that `--help` uses.

function commandsOf(name, target) {
  if (!("getAllEntries" in target)) return [{ name, target }]
  return target
    .getAllEntries()
    .filter((entry) => !entry.hidden)
    .flatMap((entry) => commandsOf(`${name} ${entry.name["convert-camel-to-kebab"]}`, entry.target))
}

const escaped = (text) => text.replace(/[\\*<|]|__/g, "\\$&")
const kebab = (name) => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)

function descriptionOf({ brief, fullDescription = "" }) {
  const [text, ...examples] = fullDescription.split(/^Examples?:\s+/m)
  const paragraphs = `${brief}.\n${text}`.trim().split(/\n+/).map(escaped)
  if (examples.length === 0) return paragraphs
  return [...paragraphs, ["```sh", examples.join("").replace(/^ +/gm, ""), "```"].join("\n")]
}

function argumentRows({ positional }) {
  if (positional === undefined) return []
  const isList = positional.kind === "array"
  return (isList ? [positional.parameter] : positional.parameters).map((each) => {
    const name = `${(each.placeholder ?? "argument").toUpperCase()}${isList ? "..." : ""}`
    return { usage: each.optional ? `[${name}]` : name, preset: each.default, meaning: each.brief }
  })
}

function flagRows({ flags = {}, aliases = {} }) {
  const shown = Object.entries(flags).filter(([, flag]) => !flag.hidden)
  return shown.map(([name, flag]) => {
    const short = Object.keys(aliases).filter((letter) => aliases[letter] === name)
    const names = [...short.map((letter) => `-${letter}`), `--${kebab(name)}`].join(", ")
    const hasValue = flag.kind === "parsed" || flag.kind === "enum"
    const value = flag.values?.join("|") ?? (flag.placeholder ?? "value").toUpperCase()
    const isRequired = hasValue && !flag.optional && flag.default === undefined
    return {
      usage: hasValue ? `${names} ${value}${flag.variadic ? "..." : ""}` : names,
      preset: flag.default,
      meaning: isRequired ? `${flag.brief} (required)` : flag.brief,
    }
  })
}

/** A flag that this many commands declare in the same way is described once. */
const commonCommandsMin = 20

export async function commandsPage({ built, generated, table, code }) {
  const commands = commandsOf("ottla", (await built("programs/cli/run.js")).routes)
  const all = commands.flatMap(({ target }) => flagRows(target.parameters)).map((row) => JSON.stringify(row))
  const common = [...new Set(all)].filter((row) => all.filter((each) => each === row).length >= commonCommandsMin)
  const isCommon = (row) => common.includes(JSON.stringify(row))
  const cells = ({ usage, preset, meaning }) => [
    code(usage.replaceAll("|", "\\|")),
    preset ? code(preset) : "",
    escaped(meaning),
  ]
  const tableOf = (rows) => table(["argument or flag", "default", "meaning"], rows.map(cells))
  const sections = commands.flatMap(({ name, target }) => {
    const rows = [...argumentRows(target.parameters), ...flagRows(target.parameters)]
    const own = rows.filter((row) => !isCommon(row))
    const shared = rows.filter(isCommon).map(({ usage }) => code(/--\S+/.exec(usage)[0]))
    return [
      `## ${name}`,
      ...descriptionOf(target),
      ...(own.length > 0 ? [tableOf(own)] : []),
      ...(shared.length > 0 ? [`Common flags: ${shared.join(", ")}.`] : []),
    ]
  })
  return `# Commands

[Command line](../operate/command-line.md) has an overview, the usual tasks and the exit codes. An argument or flag with \`...\` can be given several times.

${generated("src/programs/cli")}

## Common flags

${tableOf(common.map((row) => JSON.parse(row)))}

${sections.join("\n\n")}
`
}
