// Generates a page for each entry of the package, with the methods of its classes and interfaces and their comments.
import { createRequire } from "node:module"
import { relative } from "node:path"
import { root } from "./prepare.mjs"

/** Each entry with the name of the page that has its options and rules. kafkajs has its own manual. */
const rulePages = {
  "ottla/client": "client",
  "ottla/postgres": "postgres",
  "ottla/streams": "streams",
  "ottla/testing": "testing",
}
/** These interfaces describe objects of other libraries. */
const ofOtherLibraries = ["ClientLogger", "PgClient", "PGliteDatabase", "PgPool", "Queryable"]
/** Members that only Ottla uses. They cannot be marked as internal, because releases have declared them. */
const notForUsers = ["meet", "transactional", "types"]
/** A program gets these arguments from other calls, so their fields are not shown. */
const fromOtherCalls = ["headers", "state", "topic", "windows"]
const fieldsShownMax = 8

/** Errors: a public method has no comment. */
export async function apiPages({ generated, table, code }) {
  // Both exist only after `prepare`.
  const ts = createRequire(import.meta.url)("typescript")
  const { entriesOf, exportsOf, isForeign, isOptional, membersOf, parametersOf, programOf, signaturesOf } =
    await import("../build/verify/promises/declarations.js")
  const entries = entriesOf(root)
  const program = programOf(entries.map(({ source }) => source))
  const checker = program.getTypeChecker()
  const [written, withoutComment] = [new Set(), new Set()]

  const commentOf = (item) => ts.displayPartsToString(item.getDocumentationComment(checker)).replace(/\s+/g, " ")
  const deprecationOf = (item) => item.getJsDocTags(checker).find(({ name }) => name === "deprecated")

  /** Returns a text like `[{ name, count, assignments? }]` for plain data with few fields, and otherwise undefined. */
  function shapeOf(type, depth) {
    if (depth === 0 || type === undefined) return undefined
    if (checker.isArrayType(type)) {
      const item = shapeOf(type.getNumberIndexType(), depth)
      return item && `[${item}]`
    }
    const fields = type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection) ? [...membersOf(type)] : []
    const isData = fields.every(
      ([name, field]) => !(field.flags & ts.SymbolFlags.Method) && !notForUsers.includes(name),
    )
    if (!isData || fields.length === 0 || fields.length > fieldsShownMax) return undefined
    const texts = fields
      .filter(([, field]) => !deprecationOf(field))
      .map(([name, field]) =>
        isOptional(field)
          ? `${name}?`
          : [name, shapeOf(checker.getTypeOfSymbol(field), depth - 1) ?? []].flat().join(": "),
      )
    return `{ ${texts.join(", ")} }`
  }

  /** The compiler expands a rest parameter whose type is a tuple, as in the methods of Admin. */
  function parametersText(signature) {
    const flags = ts.NodeBuilderFlags.NoTruncation | ts.NodeBuilderFlags.IgnoreErrors
    const { parameters } = checker.signatureToSignatureDeclaration(
      signature,
      ts.SyntaxKind.CallSignature,
      undefined,
      flags,
    )
    const types = parametersOf(checker, signature).map(({ type }) => type)
    const texts = parameters.map(({ name, dotDotDotToken, questionToken }, index) => {
      // A destructured parameter has no name.
      const shown = ts.isIdentifier(name) && !/_\d+$/.test(name.text) ? name.text : "options"
      if (dotDotDotToken) return `...${shown}`
      if (questionToken) return `${shown}?`
      return fromOtherCalls.includes(shown) ? shown : (shapeOf(types[index], 2) ?? shown)
    })
    return texts.join(", ")
  }

  /** A method has the first comment of its overloads, and the shortest call. A property needs a comment to appear. */
  function rowsOf(name, member) {
    const overloads = signaturesOf(checker.getTypeOfSymbol(member).getNonNullableType())
    const isMethod = overloads.length > 0
    const current = (isMethod ? overloads : [member]).filter((form) => !deprecationOf(form))
    if (current.length === 0 || notForUsers.includes(name)) return []
    const text = [...current, member].map(commentOf).find(Boolean)
    if (isMethod && text === undefined) {
      const [declaration] = member.declarations
      const file = declaration.getSourceFile()
      const { line } = file.getLineAndCharacterOfPosition(declaration.getStart())
      withoutComment.add(`${relative(root, file.fileName)}:${line + 1}: ${name}`)
    }
    if (text === undefined) return []
    const [shortest] = current.toSorted((a, b) => a.minArgumentCount - b.minArgumentCount)
    return [[code(isMethod ? `${name}(${parametersText(shortest)})` : name), text.replaceAll("|", "\\|")]]
  }

  /** Returns nothing for a type without methods, and for one that an earlier entry has. */
  function sectionsOf([name, { type }]) {
    if (!type?.isClassOrInterface() || written.has(type) || ofOtherLibraries.includes(name)) return []
    written.add(type)
    const ofClass = type.isClass() ? [...membersOf(checker.getTypeOfSymbol(type.symbol))] : []
    const members = [...ofClass.map(([key, member]) => [`${name}.${key}`, member]), ...membersOf(type)].filter(
      ([key, member]) => !isForeign(member) && !key.startsWith("@"),
    )
    if (!members.some(([, { flags }]) => flags & ts.SymbolFlags.Method)) return []
    const rows = members.flatMap(([key, member]) => rowsOf(key, member))
    return [`## ${name}`, commentOf(type.symbol), table(["member", "meaning"], rows)].filter(Boolean)
  }

  const pages = Object.entries(rulePages).map(([entry, page]) => {
    const { source } = entries.find(({ name }) => name === entry)
    const exported = [...exportsOf(program, source, {})].sort(([a], [b]) => (a < b ? -1 : 1))
    const parts = [
      `# Methods of ${code(entry)}`,
      `[Another page](../${page}.md) has the options and rules. Your editor shows the types of arguments and results.`,
      generated("the comments in the source"),
      ...exported.flatMap(sectionsOf),
    ]
    return [`docs/reference/api/${page}.md`, `${parts.join("\n\n")}\n`]
  })
  if (withoutComment.size > 0) throw new Error(`public methods need a comment:\n${[...withoutComment].join("\n")}`)
  return Object.fromEntries(pages)
}
