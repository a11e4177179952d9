// Makes a bundled file smaller, and keeps its stack traces readable: the package has three builds of the broker.
// It removes white space and shortens local variables. Top-level functions, classes and all methods keep their names.
// esbuild's own `keepNames` is not used, because it makes the creation of each closure slower.

/** Node prints the whole line at which an uncaught error was thrown. */
const lineLimit = 160
/** Replaces `#` while esbuild runs, which would rename private methods. */
const privateMark = "$private$"
/** esbuild renames nothing in a scope that has a direct `eval`. The declaration is not merged with other statements. */
const keepTopLevel = 'function keepsNames(){eval("")}'

export function shrink(esbuild, source) {
  const marked = keepTopLevel + source.replace(/#(?=[a-zA-Z])/g, () => privateMark)
  const { code } = esbuild.transformSync(marked, { minify: true, target: "node20.19", lineLimit })
  // esbuild also breaks lines inside strings. They are joined again, so that a search finds a message.
  const joined = code.replace(/\\[\s\S]/g, (escaped) => (escaped === "\\\n" ? "" : escaped))
  if (!joined.includes(keepTopLevel)) throw new Error(`esbuild has changed ${keepTopLevel}`)
  return joined.replace(keepTopLevel, "").replaceAll(privateMark, "#")
}
