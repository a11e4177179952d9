// Builds the web app of the console: one page, one script, one style sheet and an icon.
import { createHash } from "node:crypto"
import { readFileSync } from "node:fs"
import { extname, join } from "node:path"
import { gzipSync } from "node:zlib"

const types = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
}
export const consolePackages = ["preact", "uplot"]

/**
 * Returns the text of a CommonJS module with the files, compressed with gzip and encoded in base64, and the paths of
 * the modules in the script.
 */
export function buildConsole(buildSync, root) {
  const web = join(root, "src/services/console/web")
  const { outputFiles, metafile } = buildSync({
    absWorkingDir: root,
    metafile: true,
    entryPoints: [join(web, "main.tsx")],
    outdir: "web",
    write: false,
    bundle: true,
    minify: true,
    // A browser sends its origin with the request for a module, and a refusal would leave the page empty.
    format: "iife",
    target: ["chrome112", "firefox117", "safari16.5"],
    logLevel: "warning",
  })
  const assets = {}
  const add = (path, extension, content) => {
    assets[path] = { type: types[extension], gzip: gzipSync(content, { level: 9 }).toString("base64") }
  }
  let page = readFileSync(join(web, "index.html"), "utf8")
  const icon = { path: "icon.svg", contents: readFileSync(join(web, "icon.svg")) }
  for (const { path, contents } of [...outputFiles, icon]) {
    const extension = extname(path)
    // The page uses relative addresses, so that a proxy can add a prefix.
    const name = `console/${createHash("sha256").update(contents).digest("hex").slice(0, 16)}${extension}`
    add(`/${name}`, extension, contents)
    page = page.replace(`asset${extension}`, name)
  }
  add("/", ".html", page)
  const licences = consolePackages.map(
    (name) => `/*! ${name}\n${readFileSync(join(root, "node_modules", name, "LICENSE"), "utf8")}*/\n`,
  )
  return {
    text: `${licences.join("")}module.exports = ${JSON.stringify(assets)}\n`,
    inputs: Object.keys(metafile.inputs).map((path) => join(root, path)),
  }
}
