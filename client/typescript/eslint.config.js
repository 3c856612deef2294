import typescript from "typescript-eslint";

export default [
  ...typescript.configs.strictTypeChecked,
  {
    languageOptions: { parserOptions: { projectService: true } },
    rules: {
      "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true }],
      // The caller names the type of a stored value, as with any store of JSON.
      "@typescript-eslint/no-unnecessary-type-parameters": "off",
    },
  },
];
