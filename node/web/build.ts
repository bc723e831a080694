// Builds dist from src. dist/SHA256SUMS lists what went in and what came out, so that a Go test can tell when dist is stale.
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";

const { outputFiles } = await build({
  entryPoints: { console: "src/main.tsx", xterm: "src/parts/xterm.ts", style: "src/styles/index.css" },
  external: ["./xterm.js"], // fetched when somebody opens a terminal
  bundle: true,
  minify: true,
  format: "esm",
  target: ["chrome123", "firefox120", "safari17.5"],
  loader: { ".woff2": "file" },
  assetNames: "[name]",
  legalComments: "none", // they are in licences.txt
  outdir: "dist",
  write: false,
});

function licences(): string {
  const { dependencies } = JSON.parse(readFileSync("package.json", "utf8")) as { dependencies: Record<string, string> };
  return Object.entries(dependencies)
    .map(([name, version]) => `== ${name} ${version}\n\n${readFileSync(`node_modules/${name}/LICENSE`, "utf8")}`)
    .join("\n\n");
}

function pack(name: string, contents: Uint8Array | string) {
  writeFileSync(`dist/${name}.gz`, gzipSync(contents, { level: 9 }));
}

function filesIn(dir: string): string[] {
  return readdirSync(dir, { recursive: true, encoding: "utf8" })
    .map((name) => `${dir}/${name}`)
    .filter((name) => statSync(name).isFile() && !name.endsWith(".test.ts"));
}

rmSync("dist", { recursive: true, force: true });
mkdirSync("dist");
for (const file of outputFiles) pack(basename(file.path), file.contents);
for (const name of ["index.html", "icon.svg"]) pack(name, readFileSync(`src/${name}`));
pack("licences.txt", licences());

const files = ["build.ts", "package-lock.json", "tsconfig.json", ...filesIn("src"), ...filesIn("dist")].sort();
const sum = (name: string) => createHash("sha256").update(readFileSync(name)).digest("hex");
writeFileSync("dist/SHA256SUMS", files.map((name) => `${sum(name)}  ${name}\n`).join(""));
