FROM scratch
COPY hello /hello
EXPOSE 7000
ENTRYPOINT ["/hello"]
