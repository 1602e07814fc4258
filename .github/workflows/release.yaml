# A version's tag publishes the images and the chart in the registry that the variable REGISTRY names, and the other files as a release.
name: release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
permissions:
  contents: write
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6.0.0
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - uses: mamba-org/setup-micromamba@v2.0.4
        with:
          init-shell: none
      # Root installs the programs that tests call, and creates their network namespaces.
      - name: Run the tests
        run: |
          sudo git config --global --add safe.directory "$PWD"
          sudo env "PATH=$PATH" CI=true .ci/run
  release:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      REGISTRY: ${{ vars.REGISTRY }}
    steps:
      - name: Check the registry
        run: ': "${REGISTRY:?set this variable of the repository, for example to registry.example/team}"'
      - uses: actions/checkout@v5.0.0
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Check the version, and take its notes from the changelog
        run: |
          version=${GITHUB_REF_NAME#v}
          awk -v version="$version" '/^## / { found = $2 == version; next } found' CHANGELOG.md >"$RUNNER_TEMP/notes.md"
          if ! grep -qxF "const release = \"v$version\"" server/version.go || [ ! -s "$RUNNER_TEMP/notes.md" ]; then
            echo "::error::server/version.go or CHANGELOG.md lacks $version: correct it, and move the tag"
            exit 1
          fi
          sed -i "s|](docs/|]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/|g" "$RUNNER_TEMP/notes.md"
      - uses: actions/setup-go@v6.0.0
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - uses: mamba-org/setup-micromamba@v2.0.4
        with:
          init-shell: none
      - name: Install Debian's keys
        run: sudo apt-get update -q && sudo apt-get install -q -y debian-archive-keyring
      # Ubuntu denies user namespaces to a Buildah from conda-forge, so root builds. Skopeo and Helm read Docker's login.
      - name: Log in to the registry
        env:
          NAME: ${{ vars.REGISTRY_USER }}
          TOKEN: ${{ secrets.REGISTRY_PASSWORD }}
        run: sudo docker login "${REGISTRY%%/*}" --username "$NAME" --password-stdin <<<"$TOKEN"
      - name: Build and push
        run: |
          sudo env "PATH=$PATH" make release "REGISTRY=$REGISTRY"
          sudo chown -R "$USER" dist
      - name: Publish the files
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file "$RUNNER_TEMP/notes.md" dist/*
