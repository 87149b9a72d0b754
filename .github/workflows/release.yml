# See docs/internals/extending.md.
name: Release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: read
defaults:
  run: { shell: bash }
jobs:
  version:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - name: Check that the tag matches Cargo.toml
        run: test "$GITHUB_REF_NAME" = "v$(.ci/packaging/version)"

  checks:
    needs: version
    strategy:
      matrix:
        script: [.ci/run, .ci/extended, .ci/release-check]
    uses: ./.github/workflows/checks.yml
    with:
      script: ${{ matrix.script }}

  dependencies:
    uses: ./.github/workflows/dependencies.yml

  packages:
    needs: version
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # The same glibc as the image.
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - run: .ci/dist
        env:
          # In a container, git refuses the checkout, which belongs to another user.
          SIGNALBOX_COMMIT: ${{ github.sha }}
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.runner }}
          path: target/packages/signalbox*
          if-no-files-found: error

  client:
    needs: version
    strategy:
      matrix:
        runner: [macos-15, macos-15-intel]
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - run: rustup default 1.100
      - run: .ci/dist-client
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.runner }}
          path: target/packages/signalbox*
          if-no-files-found: error

  image:
    needs: [checks, dependencies, packages, client]
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    permissions: { contents: read, packages: write }
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v7
        with:
          name: ${{ matrix.runner }}
          path: packages
      - name: Build the image from the packaged binary, and run the demo
        run: |
          tar -C packages --strip-components=1 -xzf packages/*.tar.gz
          docker build --build-arg BINARY=prebuilt --file config/Containerfile --tag signalbox \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" packages/bin
          docker run --rm --init signalbox demo --yes
      - name: Push it
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}:$(.ci/packaging/version)-$(uname -m)
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker tag signalbox "$image"
          docker push "$image"

  publish:
    needs: image
    runs-on: ubuntu-24.04
    permissions: { contents: write, packages: write }
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v7
        with: { path: packages, merge-multiple: true }
      - name: Publish the image and the chart, and draft the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          repository=ghcr.io/${GITHUB_REPOSITORY,,}
          image=$repository:$(.ci/packaging/version)
          sed -i "s|^  repository: \"\"|  repository: $repository|" config/helm/signalbox/values.yaml
          helm package config/helm/signalbox --destination packages
          .ci/checksums packages
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx imagetools create --tag "$image" "$image-x86_64" "$image-aarch64"
          helm push packages/*.tgz "oci://$repository/charts"
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --generate-notes packages/*
