// Stores a file of the bundle together with V8's cached code, so that a start does not parse it.
// Node 20 accepts cached code only for scripts. So the code becomes a function in a script, and the module keeps only
// its imports and exports. V8 ignores cached code of another version or with other flags, and parses the script.
import { readFileSync, writeFileSync } from "node:fs"
import { basename } from "node:path"
import { Script } from "node:vm"

const importStatement = /^import\s+([^";]+?)\s+from\s+"[^"]+";\n/gm
const exportStatement = /^export (\{[\w$,\s]+\});\n/m
const namesIn = (text) => text.match(/[\w$]+/g)

/** `path` is a chunk that esbuild has written. Its exported variables must not change after it has loaded. */
export function precompile(path) {
  const text = readFileSync(path, "utf8")
  const imports = [...text.matchAll(importStatement)]
  const imported = imports.flatMap(([, names]) => namesIn(names.replace(/[\w$*]+ as /g, "")))
  const [exports, list] = exportStatement.exec(text)
  const exported = `{ ${namesIn(list.replace(/ as [\w$]+/g, "")).filter((name) => !imported.includes(name))} }`
  const body = text
    .replace(importStatement, "")
    .replace(exportStatement, "")
    .replaceAll("import.meta.url", "$url")
    .replace(/\bimport\(/g, "$import(")
  const code = `(function ($url, $import, ${imported}) {"use strict";\n${body}return ${exported};\n})\n`
  const stem = path.replace(/\.mjs$/, "")
  writeFileSync(`${stem}.js`, code)
  writeFileSync(`${stem}.cache`, new Script(code, { filename: `${basename(stem)}.js` }).createCachedData())
  writeFileSync(
    path,
    `${imports.map(([statement]) => statement).join("")}import { readFileSync as $read } from "node:fs";
import { Script as $Script } from "node:vm";
const $file = (extension) => new URL("./${basename(stem)}" + extension, import.meta.url);
const ${exported} = new $Script($read($file(".js"), "latin1"), {
  filename: $file(".js").href,
  cachedData: $read($file(".cache")),
}).runInThisContext()(import.meta.url, (name) => import(name), ${imported});
${exports}`,
  )
}
