import nx from '@nx/eslint-plugin';
import prettier from 'eslint-config-prettier';
import hooks from 'eslint-plugin-react-hooks';
import tseslint from 'typescript-eslint';
import { absentTextExists } from './tools/lint/absent-text-exists.ts';
import { noFolderCycle } from './tools/lint/no-folder-cycle.ts';

/** Services and queues stay out of the engine: it must run in one process without Redis. */
const serviceLibraries = {
  group: ['@nestjs/*', 'bullmq', 'bullmq/*', 'ioredis', 'ioredis/*'],
  message: 'The engine libraries run without services: no Nest, no queue, no Redis in here.',
};

/** The code that starts servers for tests is not part of the product. */
const testLibrary = {
  group: ['@etcd-kloset/testing', '@etcd-kloset/testing/*'],
  message: 'Only tests, and what supports them, import the testing library.',
};
const testFiles = [
  '**/*.spec.ts',
  '**/*.int-spec.ts',
  '**/*.compat-spec.ts',
  '**/*.chaos-spec.ts',
  '**/testing/**',
  '**/spec-support/**',
  '**/conformance/**',
  '**/bench/**',
];
const USE_TLS_CONTEXT =
  'Use @etcd-kloset/http, or pass the result of `buildTlsContext` as `secureContext` and add this file to `tlsClients`.';
/** The files that open TLS connections. Each one gets its context from `buildTlsContext`. */
const tlsClients = [
  'apps/installer/src/secrets-client.ts',
  'libs/base/http/src/{http-client,outbound-fetch,proxy-tunnel,tls-context,web-socket}.ts',
  'libs/control-plane/recover/src/host/{host-probes,probe-peer-ports}.ts',
  'libs/database/etcd/src/client/{dial,dial-failure,tunnel/open-tunnel}.ts',
  'libs/protection/notify/src/send-email.ts',
  'libs/services/jobs/src/redis/master-connector.ts',
];
/** Selects the function body in `it(…)`, `it.each(…)(…)` and `needs(…).it(…)`. */
const testBody =
  "CallExpression:matches([callee.name='it'], [callee.callee.object.name='it'], [callee.property.name='it']) > :function > BlockStatement";
const restrictedSyntax = [
  {
    selector: "ImportDeclaration[source.value='zod'][importKind='value'] ImportSpecifier[importKind='value']",
    message: "Write `import * as z from 'zod'`: else a bundle has all of its languages.",
  },
  {
    selector: 'MemberExpression[object.name=/^(it|test|describe)$/][property.name=/^(skip|only|todo)$/]',
    message: 'Declare prerequisites with `needs` or `describeWith`, which fail in CI instead of skipping.',
  },
  {
    selector: ':matches(ObjectExpression > SpreadElement, JSXSpreadAttribute) > ObjectExpression',
    message: 'Write the properties directly. A spread turns off the check for excess properties.',
  },
  {
    selector: `${testBody} > IfStatement ReturnStatement:not(${testBody} :function ReturnStatement)`,
    message: 'A test that returns early passes without checking. Declare prerequisites with `needs`.',
  },
];
/** Selects the uses of BullMQ's key names, scores, job hashes and private members. */
const bullmqInternals = [
  'MemberExpression[property.name=/^(toKey|qualifiedName)$/]',
  'MemberExpression[computed=true][object.name=/([wW]orker|[qQ]ueue|[jJ]ob)$/][property.type="Literal"]',
  'TemplateLiteral Identifier[name=/^(queueQualifiedName|qualifiedQueue)$/]',
  'TemplateElement[value.raw=/:(wait|active|delayed|prioritized|completed|failed|meta|lock|processed|unsuccessful)$/]',
  'TemplateElement[value.raw=/redis.call.*(processedOn|failedReason)/]',
  'BinaryExpression > Literal[value=4096]',
].map((selector) => ({
  selector,
  message:
    "BullMQ's internals belong in libs/services/jobs/src/queues, with a case in bullmq-assumptions.int-spec.ts.",
}));
/** The feature libraries, lowest first. Each one may import only those before it. */
const features = [
  'snapshot-io',
  'change-log',
  'restore',
  'backup',
  'inspect',
  'drill',
  'catalog',
  'retention',
  'audit',
  'restore-plan',
  'revert',
  'replication',
  'tasks',
  'health',
  'recover',
];
const featureTags = features.map((name) => `layer:${name}`);
const engine = `libs/*/{bbolt,mvcc,etcd,hosts,http,kloset,notify,setup,storage,kubernetes,${features.join(',')}}`;

/** Dependencies point one way: apps → feature libraries, jobs, platform → kloset, etcd → storage, bbolt, mvcc, kubernetes, hosts → errors, timing. */
const layers = [
  { sourceTag: 'layer:base', onlyDependOnLibsWithTags: [] },
  { sourceTag: 'layer:format', onlyDependOnLibsWithTags: ['layer:base', 'layer:testing'] },
  { sourceTag: 'layer:mvcc', onlyDependOnLibsWithTags: ['layer:base', 'layer:testing'] },
  { sourceTag: 'layer:kubernetes', onlyDependOnLibsWithTags: ['layer:base', 'layer:testing'] },
  { sourceTag: 'layer:hosts', onlyDependOnLibsWithTags: ['layer:base', 'layer:testing'] },
  { sourceTag: 'layer:http', onlyDependOnLibsWithTags: ['layer:base', 'layer:testing'] },
  { sourceTag: 'layer:storage', onlyDependOnLibsWithTags: ['layer:base', 'layer:http', 'layer:testing'] },
  {
    sourceTag: 'layer:etcd',
    onlyDependOnLibsWithTags: ['layer:base', 'layer:http', 'layer:mvcc', 'layer:testing'],
  },
  {
    sourceTag: 'layer:kloset',
    onlyDependOnLibsWithTags: ['layer:base', 'layer:mvcc', 'layer:storage', 'layer:testing'],
  },
  ...featureTags.map((tag, position) => ({
    sourceTag: tag,
    onlyDependOnLibsWithTags: [
      'layer:base',
      'layer:format',
      'layer:mvcc',
      'layer:kubernetes',
      'layer:hosts',
      'layer:http',
      'layer:storage',
      'layer:etcd',
      'layer:kloset',
      'layer:testing',
      ...featureTags.slice(0, position),
    ],
  })),
  { sourceTag: 'layer:jobs', onlyDependOnLibsWithTags: ['layer:base', 'layer:http', 'layer:testing'] },
  {
    // Only tests import the platform, for its configuration.
    sourceTag: 'layer:notify',
    onlyDependOnLibsWithTags: [
      'layer:base',
      'layer:http',
      'layer:health',
      'layer:jobs',
      'layer:platform',
      'layer:testing',
    ],
  },
  {
    // `setup` reads notification channels from a configuration file of the platform.
    sourceTag: 'layer:setup',
    onlyDependOnLibsWithTags: [
      'layer:base',
      'layer:hosts',
      'layer:storage',
      'layer:etcd',
      'layer:kloset',
      'layer:kubernetes',
      ...featureTags,
      'layer:notify',
      'layer:platform',
      'layer:testing',
    ],
  },
  { sourceTag: 'layer:client', onlyDependOnLibsWithTags: ['layer:base'] },
  { sourceTag: 'layer:console', onlyDependOnLibsWithTags: ['layer:base', 'layer:client'] },
  {
    sourceTag: 'layer:platform',
    onlyDependOnLibsWithTags: [
      'layer:base',
      'layer:http',
      'layer:storage',
      'layer:etcd',
      'layer:kloset',
      'layer:retention',
      'layer:tasks',
      'layer:jobs',
      'layer:testing',
    ],
  },
  { sourceTag: 'layer:testing', onlyDependOnLibsWithTags: ['layer:base'] },
  {
    sourceTag: 'layer:service',
    onlyDependOnLibsWithTags: [
      'layer:base',
      'layer:http',
      'layer:storage',
      'layer:etcd',
      'layer:kloset',
      'layer:kubernetes',
      ...featureTags,
      'layer:jobs',
      'layer:notify',
      'layer:platform',
      'layer:testing',
    ],
  },
  {
    // The controller uses only the public API.
    sourceTag: 'layer:controller',
    onlyDependOnLibsWithTags: [
      'layer:base',
      'layer:hosts',
      'layer:http',
      'layer:kubernetes',
      'layer:client',
      'layer:platform',
      'layer:testing',
    ],
  },
  {
    sourceTag: 'layer:installer',
    onlyDependOnLibsWithTags: [
      'layer:base',
      'layer:http',
      'layer:storage',
      'layer:kloset',
      'layer:client',
      'layer:platform',
      'layer:testing',
    ],
  },
  {
    sourceTag: 'layer:app',
    onlyDependOnLibsWithTags: [
      'layer:base',
      'layer:client',
      'layer:http',
      'layer:storage',
      'layer:etcd',
      'layer:kloset',
      'layer:kubernetes',
      'layer:hosts',
      ...featureTags,
      'layer:jobs',
      'layer:notify',
      'layer:platform',
      'layer:service',
      'layer:setup',
      'layer:testing',
    ],
  },
  { sourceTag: 'layer:test', onlyDependOnLibsWithTags: ['*'] },
];

export default tseslint.config(
  { ignores: ['**/dist/**', '**/node_modules/**', '**/.nx/**', '**/.cache/**', '**/coverage/**', 'tmp/**'] },
  // The rules that need types are in .oxlintrc.json.
  ...tseslint.configs.strict.map((config) => ({ ...config, files: ['**/*.{ts,tsx}'] })),
  {
    files: ['**/*.{ts,tsx}'],
    plugins: {
      '@nx': nx,
      house: { rules: { 'no-folder-cycle': noFolderCycle, 'absent-text-exists': absentTextExists } },
    },
    rules: {
      'house/no-folder-cycle': 'error',
      'house/absent-text-exists': 'error',
      '@nx/enforce-module-boundaries': [
        'error',
        { depConstraints: layers, enforceBuildableLibDependency: false, banTransitiveDependencies: false },
      ],
      // A Nest module is an empty class with a decorator.
      '@typescript-eslint/no-extraneous-class': ['error', { allowWithDecorator: true }],
      '@typescript-eslint/consistent-type-imports': ['error', { fixStyle: 'inline-type-imports' }],
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_', varsIgnorePattern: '^_' }],
      // The engine indexes byte arrays in hot loops whose bounds are already checked.
      '@typescript-eslint/no-non-null-assertion': 'off',
      'no-restricted-syntax': ['error', ...restrictedSyntax],
      eqeqeq: 'error',
      'no-console': 'error',
      'prefer-const': 'error',
      'object-shorthand': 'error',
    },
  },
  {
    files: [`${engine}/**/*.ts`],
    rules: { 'no-restricted-imports': ['error', { patterns: [serviceLibraries] }] },
  },
  {
    files: [`${engine}/src/**/*.ts`],
    ignores: testFiles,
    rules: { 'no-restricted-imports': ['error', { patterns: [serviceLibraries, testLibrary] }] },
  },
  {
    files: ['apps/*/src/**/*.ts', 'libs/*/{errors,jobs,platform,client}/src/**/*.ts'],
    ignores: testFiles,
    rules: { 'no-restricted-imports': ['error', { patterns: [testLibrary] }] },
  },
  {
    files: ['apps/*/src/**/*.ts', 'libs/*/*/src/**/*.ts'],
    // The console and the published client also run in browsers, and the demo calls only its own servers.
    ignores: [
      ...testFiles,
      ...tlsClients,
      'apps/console/**',
      'libs/services/client/**',
      'apps/embedded/src/demo/**',
    ],
    rules: {
      'no-restricted-globals': ['error', { name: 'fetch', message: USE_TLS_CONTEXT }],
      '@typescript-eslint/no-restricted-imports': [
        'error',
        {
          paths: [
            { name: 'node:tls', importNames: ['default', 'connect', 'createSecureContext', 'TLSSocket'] },
            { name: 'node:http2', importNames: ['default', 'connect'] },
            { name: 'node:https' },
            { name: 'undici' },
          ].map((path) => ({ ...path, allowTypeImports: true, message: USE_TLS_CONTEXT })),
        },
      ],
    },
  },
  {
    files: ['apps/*/src/**/*.ts', 'libs/services/{jobs,platform}/src/**/*.ts'],
    ignores: [...testFiles, 'apps/{cli,console,controller}/**', 'libs/services/jobs/src/queues/**'],
    rules: { 'no-restricted-syntax': ['error', ...restrictedSyntax, ...bullmqInternals] },
  },
  {
    ...hooks.configs.flat.recommended,
    files: ['apps/console/src/**/*.{ts,tsx}'],
  },
  {
    files: ['tools/**/*.ts', 'test/**/*.ts'],
    rules: { 'no-console': 'off' },
  },
  {
    // Examples are written like a user's program: they import the published packages and print their results.
    files: ['libs/*/*/examples/**/*.ts'],
    rules: { 'no-console': 'off', '@nx/enforce-module-boundaries': 'off' },
  },
  prettier,
);
