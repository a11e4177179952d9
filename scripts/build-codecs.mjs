// Compiles liblz4, Snappy, libzstd and libdeflate to the WebAssembly modules in src/core/protocol/compression/wasm.
// The modules are committed, so only an update of a library needs this script. docs/reference/compression.md lists its
// tools.
// Arguments select codecs. With `--check`, it fails if a committed module differs from what the sources give.
import { execFileSync } from "node:child_process"
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { root } from "./prepare.mjs"

const folder = join(root, "src/core/protocol/compression/wasm")
const codecs = {
  gzip: {
    exports: "gzip.c",
    library: "libdeflate-sys/libdeflate",
    sources: /^lib\/\w+\.c$/,
    licence: "COPYING",
    flags: [],
  },
  lz4: {
    exports: "lz4.c",
    library: "lz4-sys/liblz4/lib",
    sources: /^(lz4|xxhash)\.c$/,
    licence: "LICENSE",
    flags: ["-DLZ4_FAST_DEC_LOOP=1"],
  },
  snappy: {
    exports: "snappy.cc",
    library: "snappy_src/snappy",
    sources: /^snappy[\w-]*\.cc$/,
    licence: "COPYING.notestdata",
    flags: [
      "-fno-exceptions",
      "-DHAVE_BUILTIN_CTZ",
      "-DHAVE_BUILTIN_EXPECT",
      "-DHAVE_ATTRIBUTE_ALWAYS_INLINE",
      "-lc++",
      "-lc++abi",
    ],
  },
  zstd: {
    exports: "zstd.c",
    library: "zstd-sys/zstd/lib",
    sources: /^(common|compress|decompress)\/\w+\.c$/,
    licence: "../LICENSE",
    flags: [],
  },
}

// No SIMD: it gains little here, and V8 refuses it on processors without SSE4.1, which some virtual machines have.
const commonFlags = [
  "--target=wasm32-wasi",
  "-mexec-model=reactor",
  "-mbulk-memory",
  "-O3",
  "-DNDEBUG",
  "-I.",
  "-Wl,--strip-all,--export=malloc,--export=free",
  // With the stack at the lowest addresses, its overflow is a trap.
  `-Wl,--stack-first,-z,stack-size=${256 << 10}`,
  // Unused pages cost nothing. Below 2 GiB, every address is positive in JavaScript.
  `-Wl,--initial-memory=${8 << 20},--max-memory=${2 ** 31}`,
]

/** Writes the header that Snappy's own build generates. Its version numbers are not used. */
function configureSnappy(library) {
  const header = join(library, "snappy-stubs-public.h")
  writeFileSync(header, readFileSync(`${header}.in`, "utf8").replace(/\$\{\w+\}/g, "1"))
}

function deliver(name, bytes) {
  const file = join(folder, name)
  if (!process.argv.includes("--check")) writeFileSync(file, bytes)
  else if (!readFileSync(file).equals(bytes)) throw new Error(`${name} differs from what its sources give`)
  process.stdout.write(`${name}: ${bytes.length} bytes\n`)
}

const selected = process.argv.slice(2).filter((argument) => argument !== "--check")
const work = mkdtempSync(join(tmpdir(), "ottla-codecs-"))
try {
  execFileSync("cargo", ["vendor", "--quiet", "--locked", "--respect-source-config", work], { cwd: folder })
  configureSnappy(join(work, codecs.snappy.library))
  for (const name of selected.length > 0 ? selected : Object.keys(codecs)) {
    const { exports, library, sources, licence, flags } = codecs[name]
    const cwd = join(work, library)
    const files = readdirSync(cwd, { recursive: true }).filter((file) => sources.test(file))
    const module = join(work, `${name}.wasm`)
    execFileSync("clang-19", [...commonFlags, join(folder, exports), ...files.sort(), ...flags, "-o", module], { cwd })
    deliver(`${name}.wasm`, readFileSync(module))
    deliver(`${name}.LICENSE`, readFileSync(join(cwd, licence)))
  }
} finally {
  rmSync(work, { recursive: true, force: true })
}
