/** Makes the modules of the command line export their private tables, also in a released build. */
import type { LoadHook } from "node:module"

const fields = ["routes", "tools", "short", "actions"].map(
  (name) => `${name}: typeof ${name} === "undefined" ? undefined : ${name}`,
)

export const load: LoadHook = async (url, context, next) => {
  const loaded = await next(url, context)
  if (!/\/build\/src\/(programs\/)?cli\//.test(url) || loaded.format !== "module") return loaded
  return { ...loaded, source: `${loaded.source}\nexport const privateTables = { ${fields.join(", ")} }` }
}
