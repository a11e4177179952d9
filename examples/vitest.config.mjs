export default { esbuild: { target: "node20" }, test: { globals: true, include: ["*.test.ts"] } }
