const paths = {
  search: "M7 2a5 5 0 1 0 0 10A5 5 0 0 0 7 2zm3.6 8.6L14 14",
  locked: "M3 7h10v7H3zm2 0V5a3 3 0 0 1 6 0v2",
  unlocked: "M3 7h10v7H3zm2 0V4a3 3 0 0 1 6-.5",
  theme: "M13.5 9.5A6 6 0 1 1 6.5 2.5a5 5 0 0 0 7 7z",
  eye: "M1 8s2.5-5 7-5 7 5 7 5-2.5 5-7 5-7-5-7-5zm7-2a2 2 0 1 0 0 4 2 2 0 0 0 0-4z",
  good: "M3 8.5l3.5 3.5L13 4.5",
  warn: "M8 2l6.5 12h-13zm0 4.5v3m0 2.2v.1",
  bad: "M4 4l8 8m0-8l-8 8",
};

export function Icon({ name }: { name: keyof typeof paths }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={paths[name]} />
    </svg>
  );
}
