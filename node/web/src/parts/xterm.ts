// A terminal on Kubernetes' exec protocol. It is a bundle of its own, because it is larger than the rest of the page.
import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";

const channel = { stdin: 0, stdout: 1, outcome: 3, resize: 4 };

/** xterm makes style elements when it opens, and has no option for the nonce that the page's policy demands of them. */
function withNonce(open: () => void) {
  const create = document.createElement.bind(document);
  const nonce = document.getElementById("style")?.nonce;
  Object.assign(document, { createElement: (tag: string) => Object.assign(create(tag), tag === "style" && { nonce }) });
  try {
    open();
  } finally {
    Reflect.deleteProperty(document, "createElement");
  }
}

export function openTerminal(parent: HTMLElement, socket: WebSocket, ended: (why: string) => void): () => void {
  const { fontFamily } = getComputedStyle(parent);
  // In this mode xterm ignores text that comes without key presses, as it does from on-screen keyboards.
  const screenReaderMode = !matchMedia("(pointer: coarse)").matches;
  const terminal = new Terminal({ fontFamily, fontSize: 13, screenReaderMode, theme: { background: "#0a1118" } });
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  withNonce(() => terminal.open(parent));
  terminal.attachCustomKeyEventHandler((e) => !(e.key === "Tab" && e.shiftKey));

  const send = (to: number, text: string) => {
    if (socket.readyState === WebSocket.OPEN) socket.send(new TextEncoder().encode(String.fromCharCode(to) + text));
  };
  const resizes = new ResizeObserver(() => {
    fit.fit();
    send(channel.resize, JSON.stringify({ Width: terminal.cols, Height: terminal.rows }));
  });
  terminal.onData((text) => send(channel.stdin, text));

  let outcome = "No terminal: it takes a running pod in reach, and the right to create pods/exec.";
  socket.binaryType = "arraybuffer";
  socket.onopen = () => {
    outcome = "The connection has ended.";
    resizes.observe(parent);
    terminal.focus();
  };
  socket.onmessage = ({ data }: MessageEvent<ArrayBuffer>) => {
    const bytes = new Uint8Array(data);
    if (bytes[0] === channel.stdout) terminal.write(bytes.subarray(1));
    if (bytes[0] === channel.outcome && bytes.length > 1) {
      outcome =
        (JSON.parse(new TextDecoder().decode(bytes.subarray(1))) as { message?: string }).message ?? "The shell has exited.";
    }
  };
  socket.onclose = () => ended(outcome);
  return () => {
    socket.onclose = null;
    socket.close();
    resizes.disconnect();
    terminal.dispose();
  };
}
