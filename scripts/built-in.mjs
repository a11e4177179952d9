// Describes the libraries that are copied into dist/: their licences, and a CycloneDX file for security scanners.
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

/** Each codec is compiled from the sources in a crate. Scanners know the library by its `cpe`. */
const codecLibraries = {
  gzip: { name: "libdeflate", crate: "libdeflate-sys", licence: "MIT", source: "ebiggers/libdeflate" },
  lz4: { name: "lz4", crate: "lz4-sys", licence: "BSD-2-Clause", source: "lz4/lz4", cpe: "lz4_project:lz4" },
  snappy: {
    name: "snappy",
    crate: "snappy_src",
    licence: "BSD-3-Clause",
    source: "google/snappy",
    cpe: "google:snappy",
  },
  zstd: {
    name: "zstd",
    crate: "zstd-sys",
    licence: "BSD-3-Clause",
    source: "facebook/zstd",
    cpe: "facebook:zstandard",
  },
}
export const codecs = Object.keys(codecLibraries)
export const codecFolder = "src/core/protocol/compression/wasm"

function npmLibrary(folder) {
  const { name, version, license } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"))
  const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each))
  const text = file === undefined ? license : readFileSync(join(folder, file), "utf8")
  return { name, version, licence: license, text, purl: `pkg:npm/${name.replace("@", "%40")}@${version}` }
}

function codecLibrary(root, codec) {
  const read = (file) => readFileSync(join(root, codecFolder, file), "utf8")
  const { name, crate, licence, source, cpe } = codecLibraries[codec]
  const [, ofCrate] = new RegExp(`name = "${crate}"\\s+version = "(.*)"`).exec(read("Cargo.lock"))
  // A crate's version ends with that of its library, as in 1.11.1+lz4-1.10.0, or begins with it.
  const [, version] = /\+\w+[.-](.*)/.exec(ofCrate) ?? /^(\d+\.\d+)/.exec(ofCrate)
  const ids = { purl: `pkg:github/${source}@${version}`, cpe: cpe && `cpe:2.3:a:${cpe}:${version}:*:*:*:*:*:*:*` }
  return { name, version, licence, text: read(`${codec}.LICENSE`), ...ids }
}

const componentOf = ({ name, version, licence, purl, cpe }) => ({
  type: "library",
  "bom-ref": purl,
  name,
  version,
  licenses: [{ expression: licence }],
  purl,
  cpe,
})

/** Returns the texts of both files by their names. `packages`: the names of the copied npm packages. */
export function builtInFiles(root, packages) {
  const ottla = npmLibrary(root)
  const libraries = [
    ...packages.toSorted().map((name) => npmLibrary(join(root, "node_modules", name))),
    ...codecs.map((codec) => codecLibrary(root, codec)),
  ]
  const list = {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: { component: componentOf(ottla) },
    components: libraries.map(componentOf),
    dependencies: [{ ref: ottla.purl, dependsOn: libraries.map(({ purl }) => purl) }],
  }
  return {
    "THIRD-PARTY-LICENSES": libraries.map(({ name, version, text }) => `# ${name} ${version}\n\n${text}\n`).join("\n"),
    "ottla.cdx.json": `${JSON.stringify(list, undefined, 2)}\n`,
  }
}
