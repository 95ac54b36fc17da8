FROM localhost/dist-tests:one
COPY Dockerfile /
