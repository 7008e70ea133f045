/** Environment files with the variables that systemd takes from them. A slow test compares these with real systemd. */
export const environmentFiles: readonly (readonly [
  title: string,
  text: string,
  variables: Readonly<Record<string, string>>,
  ignoredLines: readonly number[],
])[] = [
  ["comments and empty lines", "# A=0\n\n; A=1\n  A=2\nB=", { A: "2", B: "" }, []],
  ["a repeated name", "A=1\nA=2\n", { A: "2" }, []],
  ["spaces around the parts", "A = x y \t\n", { A: "x y" }, []],
  ["Windows line ends", "A=1\r\nB='2'\r\n", { A: "1", B: "2" }, []],
  ["a comment after a value", "A=/data # SSD\n", { A: "/data # SSD" }, []],
  ["a comment after a quoted value", 'A="/data" # SSD\n', { A: "/data# SSD" }, []],
  ["quotation marks", `A="a \\"b\\" \\n"\nB='$x \\'\nC=a"b"\n`, { A: 'a "b" \\n', B: "$x \\", C: 'a"b"' }, []],
  ["a continued line", "A=a,\\\nb\nB=c\\ d\n", { A: "a,b", B: "c d" }, []],
  ["a missing closing mark", 'A="1\nB=2', { A: "1\nB=2" }, []],
  ["export", "A=1\nexport B=2\nC=3\n", { A: "1", C: "3" }, [2]],
  ["lines of YAML and of flags", "A: 1\n--name=m1\nB=2\n", { B: "2" }, [1, 2]],
  ["a byte order mark before a variable", "\ufeffA=1\nB=2\n", { B: "2" }, [1]],
  ["a byte order mark before a comment", "\ufeff# A=1\nB=2\n", { B: "2" }, []],
];
